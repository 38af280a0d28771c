/**
 * Example programs that can migrate while running. Each is a single class, meant to be copied.
 * Start with {@link dev.mosey.examples.Queens}.
 */
package dev.mosey.examples;
