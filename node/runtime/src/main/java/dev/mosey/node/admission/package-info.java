/**
 * Validates, completes and checks new and changed jobs. Start at {@link Submissions} and {@link
 * Admission}.
 */
@NullMarked
package dev.mosey.node.admission;

import org.jspecify.annotations.NullMarked;
