/** Example programs that can migrate while running. Each is a single class, meant to be copied. */
package dev.mosey.examples;
