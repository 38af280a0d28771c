/** Formats values for the messages of other packages. Start at {@code Sizes}. */
@NullMarked
package dev.mosey.policy.text;

import org.jspecify.annotations.NullMarked;
