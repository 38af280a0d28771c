/**
 * The API for Java programs that run and migrate under Mosey. Start with {@link
 * dev.mosey.program.Program}, the interface that a program implements.
 *
 * <p>This package is public API and keeps source and binary compatibility: methods are only ever
 * added, with default implementations.
 */
package dev.mosey.program;
