/** {@code moskey add}: installs Mosey and the cluster key on other machines over ssh. */
package dev.mosey.tools.add;
