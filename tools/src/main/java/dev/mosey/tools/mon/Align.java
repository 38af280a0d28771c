package dev.mosey.tools.mon;

/** The alignment of text in a table cell. */
enum Align {
  LEFT,
  RIGHT
}
