/** Support for the tests of the node and the distribution. Read {@link Prerequisites} first. */
@NullMarked
package dev.mosey.testkit;

import org.jspecify.annotations.NullMarked;
