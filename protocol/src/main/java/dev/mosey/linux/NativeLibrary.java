package dev.mosey.linux;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemoryLayout;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.SymbolLookup;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import java.lang.ref.Reference;
import java.util.Collections;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Calls the functions of a shared library whose arguments are integers or pointers. Thread-safe.
 */
@SuppressWarnings("restricted") // This class exists to make native calls.
final class NativeLibrary {
  static final NativeLibrary LIBC = new NativeLibrary(Linker.nativeLinker().defaultLookup());

  private static final int ARGUMENTS_MAX = 8;

  /**
   * One handle serves all functions, because they ignore surplus arguments. Linking each further
   * signature would cost memory and tens of milliseconds.
   */
  private static final MethodHandle CALL =
      Linker.nativeLinker()
          .downcallHandle(
              FunctionDescriptor.of(
                  ValueLayout.JAVA_LONG,
                  Collections.nCopies(ARGUMENTS_MAX, ValueLayout.JAVA_LONG)
                      .toArray(MemoryLayout[]::new)),
              Linker.Option.captureCallState("errno"));

  /** All threads may write this, because none reads it. */
  private static final MemorySegment IGNORED_ERRNO =
      Arena.global().allocate(Linker.Option.captureStateLayout());

  private final SymbolLookup symbols;
  private final Map<String, MemorySegment> functions = new ConcurrentHashMap<>();

  private NativeLibrary(SymbolLookup symbols) {
    this.symbols = symbols;
  }

  static NativeLibrary load(String name) throws IOException {
    try {
      return new NativeLibrary(SymbolLookup.libraryLookup(name, Arena.global()));
    } catch (IllegalArgumentException e) {
      throw new IOException("cannot load " + name, e);
    }
  }

  MemorySegment find(String function) {
    return symbols.findOrThrow(function);
  }

  /**
   * Calls a function and returns the low 32 bits of its result.
   *
   * @param arguments strings, memory segments and numbers; omitted trailing ones are zero
   */
  int call(String function, Object... arguments) {
    try (Arena arena = Arena.ofConfined()) {
      long[] words = new long[arguments.length];
      for (int i = 0; i < words.length; i++) {
        Object value =
            arguments[i] instanceof String text ? arena.allocateFrom(text) : arguments[i];
        words[i] =
            value instanceof MemorySegment segment
                ? segment.address()
                : ((Number) value).longValue();
      }
      return (int) invoke(functions.computeIfAbsent(function, this::find), IGNORED_ERRNO, words);
    } finally {
      Reference.reachabilityFence(arguments);
    }
  }

  static long invoke(MemorySegment function, MemorySegment errno, long[] arguments) {
    long[] words = new long[ARGUMENTS_MAX];
    System.arraycopy(arguments, 0, words, 0, arguments.length);
    try {
      return (long)
          CALL.invokeExact(
              function, errno, words[0], words[1], words[2], words[3], words[4], words[5], words[6],
              words[7]);
    } catch (RuntimeException | Error e) {
      throw e;
    } catch (Throwable e) {
      throw new IllegalStateException(e);
    }
  }

  /** Reads the NUL-terminated string at an address. */
  static String stringAt(long address) {
    return MemorySegment.ofAddress(address).reinterpret(Integer.MAX_VALUE).getString(0);
  }
}
