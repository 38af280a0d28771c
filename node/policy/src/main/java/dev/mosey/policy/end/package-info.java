/** Classifies program exits as successes or failures. Start at {@code ExitClassifier}. */
package dev.mosey.policy.end;
