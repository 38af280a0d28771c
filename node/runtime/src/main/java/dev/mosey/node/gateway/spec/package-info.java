/** Validates the fields of a job specification, for both submissions and updates. */
package dev.mosey.node.gateway.spec;
