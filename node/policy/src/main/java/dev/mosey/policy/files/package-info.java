/** Decides when a node must prove that it sees a job's working directory. */
package dev.mosey.policy.files;
