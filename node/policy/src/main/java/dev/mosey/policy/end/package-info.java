/** Classifies program exits as successes or failures. */
package dev.mosey.policy.end;
