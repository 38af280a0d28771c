/** Support for the tests of the node and the distribution. Read {@link Prerequisites} first. */
package dev.mosey.testkit;
