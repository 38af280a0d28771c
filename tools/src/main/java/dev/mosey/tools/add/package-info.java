/**
 * {@code moskey add}: installs Mosey and the cluster key on other machines over ssh. Start with
 * {@link dev.mosey.tools.add.AddCommand}.
 */
package dev.mosey.tools.add;
