package dev.mosey.program;

import dev.mosey.protocol.job.Resources;
import java.util.OptionalInt;

/**
 * Gives a {@link Program} access to its output streams and task information during a call of one of
 * its methods. Do not store the context: it is not part of the state and is replaced after a
 * migration. Not thread-safe.
 */
public interface Context {
  /** The maximum length of a progress line, in characters. Longer lines are truncated. */
  int PROGRESS_CHARACTERS_MAX = 200;

  /**
   * Writes to the program's standard output in UTF-8, like {@code System.out}. Output is delivered
   * exactly once and in order, even across migrations.
   */
  void print(String text);

  /** Calls {@link #print} with a line feed appended. */
  default void println(String text) {
    print(text + "\n");
  }

  /** Writes to the program's standard error in UTF-8, like {@code System.err}. */
  void printError(String text);

  /**
   * Sets the short progress line that job lists show, such as {@code "41 %, best 17"}. Each line
   * replaces the previous one, and rapid updates are coalesced.
   */
  void progress(String line);

  /** Returns the task's id, such as {@code alpha.17} or {@code alpha.17.3}, which never changes. */
  String id();

  /**
   * Returns this task's array index as the user specified it, or empty if the job is not an array.
   */
  OptionalInt task();

  /** Returns this task's input line from {@code --each-line}, or null. */
  String entry();

  /** Returns the name of the node that currently runs the task. */
  String host();

  /**
   * Returns the attempt number, which starts at 1 and increases with every restart and migration.
   */
  int incarnation();

  /** Returns the cores, memory and other resources that are reserved for the task. */
  Resources resources();
}
