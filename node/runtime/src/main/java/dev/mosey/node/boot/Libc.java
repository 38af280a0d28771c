package dev.mosey.node.boot;

import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemoryLayout;
import java.lang.foreign.ValueLayout;
import java.util.stream.Stream;

/** Calls the few C library functions that the daemon needs to cooperate with systemd. */
final class Libc {
  private Libc() {}

  /**
   * Calls a function and returns the low 32 bits of its result.
   *
   * @param arguments each an Integer, a Long, a String or a MemorySegment
   */
  @SuppressWarnings("restricted") // The callers pass fixed signatures.
  static int call(String name, Object... arguments) {
    Linker linker = Linker.nativeLinker();
    MemoryLayout[] layouts = Stream.of(arguments).map(Libc::layoutOf).toArray(MemoryLayout[]::new);
    try (Arena arena = Arena.ofConfined()) {
      return (int)
          linker
              .downcallHandle(
                  linker.defaultLookup().findOrThrow(name),
                  FunctionDescriptor.of(ValueLayout.JAVA_INT, layouts))
              .invokeWithArguments(
                  Stream.of(arguments)
                      .map(
                          argument ->
                              argument instanceof String text ? arena.allocateFrom(text) : argument)
                      .toList());
    } catch (Throwable e) {
      throw new IllegalStateException("cannot call " + name, e);
    }
  }

  private static MemoryLayout layoutOf(Object argument) {
    return switch (argument) {
      case Integer _ -> ValueLayout.JAVA_INT;
      case Long _ -> ValueLayout.JAVA_LONG;
      case Object _ -> ValueLayout.ADDRESS;
    };
  }
}
