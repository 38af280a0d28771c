/**
 * Decides on which nodes a task may run, regardless of their load. Start at {@code Eligibility}.
 */
@NullMarked
package dev.mosey.policy.eligibility;

import org.jspecify.annotations.NullMarked;
