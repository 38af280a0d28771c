package dev.mosey.node.power;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemoryLayout;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.SymbolLookup;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import java.nio.file.AccessDeniedException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;

/**
 * A connection to the D-Bus system bus through libsystemd, which every machine with logind has.
 * Java's sockets cannot receive the file descriptor that represents a lock. Not thread-safe.
 */
@SuppressWarnings("restricted") // The signatures are those of sd-bus(3), a stable interface.
final class SystemBus implements AutoCloseable {
  private static final int EINTR = 4;
  private static final int EACCES = 13;
  private static final int ARGUMENTS_MAX = 8;

  /**
   * Calls any function whose arguments are integers or pointers. On x86-64 and ARM64 a function
   * ignores surplus arguments, and a single handle needs much less memory than one per signature.
   */
  private static final MethodHandle CALL =
      Linker.nativeLinker()
          .downcallHandle(
              FunctionDescriptor.of(
                  ValueLayout.JAVA_INT,
                  Collections.nCopies(ARGUMENTS_MAX, ValueLayout.JAVA_LONG)
                      .toArray(MemoryLayout[]::new)));

  /** Names an interface of an object on the bus. */
  record Target(String service, String path, String interfaceName) {}

  private final SymbolLookup library;
  private final long bus;

  /** Connects to the bus that listens on the socket. */
  SystemBus(Path socket) throws IOException {
    try (Arena arena = Arena.ofConfined()) {
      library = SymbolLookup.libraryLookup("libsystemd.so.0", Arena.global());
      MemorySegment result = arena.allocate(ValueLayout.JAVA_LONG);
      check("create a bus connection", invoke("sd_bus_new", result));
      bus = result.get(ValueLayout.JAVA_LONG, 0);
    } catch (IllegalArgumentException e) {
      throw new IOException("cannot load libsystemd.so.0", e);
    }
    invoke("sd_bus_set_address", bus, "unix:path=" + socket);
    invoke("sd_bus_set_bus_client", bus, 1);
    int started = invoke("sd_bus_start", bus);
    if (started < 0) {
      close();
    }
    check("connect to " + socket, started);
  }

  /** Makes the signals that satisfy a D-Bus match rule end {@link #awaitMessage}. */
  void subscribe(String rule) throws IOException {
    check("subscribe to signals", invoke("sd_bus_add_match", bus, 0, rule));
  }

  /** Reads a property of the D-Bus type {@code b} or {@code t}. */
  long property(Target target, String name, char type) throws IOException {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment value = arena.allocate(ValueLayout.JAVA_LONG);
      check(
          "read " + name + " from " + target.service(),
          invoke(
              "sd_bus_get_property_trivial",
              bus,
              target.service(),
              target.path(),
              target.interfaceName(),
              name,
              0,
              (int) type,
              value));
      return value.get(ValueLayout.JAVA_LONG, 0);
    }
  }

  /** Calls a method, and returns the action that frees the reply and closes its descriptors. */
  Runnable call(Target target, String method, String... arguments) throws IOException {
    String action = "call " + method + " on " + target.service();
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment result = arena.allocate(ValueLayout.JAVA_LONG);
      check(
          action,
          invoke(
              "sd_bus_message_new_method_call",
              bus,
              result,
              target.service(),
              target.path(),
              target.interfaceName(),
              method));
      long request = result.get(ValueLayout.JAVA_LONG, 0);
      try {
        for (String argument : arguments) {
          check(action, invoke("sd_bus_message_append_basic", request, (int) 's', argument));
        }
        check(action, invoke("sd_bus_call", bus, request, 0, 0, result));
      } finally {
        invoke("sd_bus_message_unref", request);
      }
      long reply = result.get(ValueLayout.JAVA_LONG, 0);
      return () -> invoke("sd_bus_message_unref", reply);
    }
  }

  /**
   * Waits for a message unless one is queued, and discards all queued messages. Returns false if
   * there were none.
   */
  boolean awaitMessage(Duration timeout) throws IOException {
    // The result is 0 both after a timeout and if a message is already queued.
    int result = invoke("sd_bus_wait", bus, timeout.toMillis() * 1_000);
    check("wait for the system bus", result == -EINTR ? 0 : result);
    boolean hadMessage = false;
    while ((result = invoke("sd_bus_process", bus, 0)) > 0) {
      hadMessage = true;
    }
    check("read from the system bus", result);
    return hadMessage;
  }

  @Override
  public void close() {
    invoke("sd_bus_flush_close_unref", bus);
  }

  private static void check(String action, int result) throws IOException {
    if (result < 0) {
      String message = "cannot " + action + " (errno " + -result + ")";
      throw result == -EACCES ? new AccessDeniedException(message) : new IOException(message);
    }
  }

  /** Passes strings, segments and numbers. Omitted trailing arguments are null pointers. */
  private int invoke(String function, Object... arguments) {
    try (Arena arena = Arena.ofConfined()) {
      long[] words = new long[ARGUMENTS_MAX];
      for (int i = 0; i < arguments.length; i++) {
        words[i] =
            switch (arguments[i]) {
              case String text -> arena.allocateFrom(text).address();
              case MemorySegment segment -> segment.address();
              case Object number -> ((Number) number).longValue();
            };
      }
      return (int)
          CALL.invokeExact(
              library.findOrThrow(function),
              words[0],
              words[1],
              words[2],
              words[3],
              words[4],
              words[5],
              words[6],
              words[7]);
    } catch (RuntimeException | Error e) {
      throw e;
    } catch (Throwable e) {
      throw new IllegalStateException(e);
    }
  }
}
