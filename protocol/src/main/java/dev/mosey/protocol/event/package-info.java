/**
 * The events that a home writes to its journal. They are all declared in {@link
 * dev.mosey.protocol.event.BooksEvent}.
 */
package dev.mosey.protocol.event;
