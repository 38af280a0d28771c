/**
 * Validates, completes and checks new and changed jobs. Start at {@link Submissions} and {@link
 * Admission}.
 */
package dev.mosey.node.admission;
