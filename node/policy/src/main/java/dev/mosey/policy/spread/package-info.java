/**
 * The rules for the slots of {@code mosrun --spread}. Start with {@link
 * dev.mosey.policy.spread.Slots}.
 */
@NullMarked
package dev.mosey.policy.spread;

import org.jspecify.annotations.NullMarked;
