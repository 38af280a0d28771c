package dev.mosey.linux;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.file.AccessDeniedException;
import java.nio.file.Path;
import java.time.Duration;

/**
 * A connection to a D-Bus bus through libsystemd, which every machine with logind has. Java's
 * sockets cannot receive the file descriptor that represents a lock. Not thread-safe.
 */
public final class SystemBus implements AutoCloseable {

  /** Names an interface of an object on the bus. */
  public record Target(String service, String path, String interfaceName) {}

  private final NativeLibrary library;
  private final long bus;

  /** Connects to the bus that listens on the socket. */
  public SystemBus(Path socket) throws IOException {
    library = NativeLibrary.load("libsystemd.so.0");
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment result = arena.allocate(ValueLayout.JAVA_LONG);
      check("create a bus connection", library.call("sd_bus_new", result));
      bus = result.get(ValueLayout.JAVA_LONG, 0);
    }
    library.call("sd_bus_set_address", bus, "unix:path=" + socket);
    library.call("sd_bus_set_bus_client", bus, 1);
    int started = library.call("sd_bus_start", bus);
    if (started < 0) {
      close();
    }
    check("connect to " + socket, started);
  }

  /** Makes the signals that satisfy a D-Bus match rule end {@link #awaitMessage}. */
  public void subscribe(String rule) throws IOException {
    check("subscribe to signals", library.call("sd_bus_add_match", bus, 0, rule));
  }

  /** Reads a property of the D-Bus type {@code b} or {@code t}. */
  public long property(Target target, String name, char type) throws IOException {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment value = arena.allocate(ValueLayout.JAVA_LONG);
      check(
          "read " + name + " from " + target.service(),
          library.call(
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

  /**
   * Calls a method, and returns the action that frees the reply and closes its descriptors.
   *
   * @param arguments strings, booleans and unsigned integers
   */
  public Runnable call(Target target, String method, Object... arguments) throws IOException {
    String action = "call " + method + " on " + target.service();
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment result = arena.allocate(ValueLayout.JAVA_LONG);
      check(
          action,
          library.call(
              "sd_bus_message_new_method_call",
              bus,
              result,
              target.service(),
              target.path(),
              target.interfaceName(),
              method));
      long request = result.get(ValueLayout.JAVA_LONG, 0);
      try {
        for (Object argument : arguments) {
          check(
              action,
              switch (argument) {
                case Boolean flag ->
                    append(request, 'b', arena.allocateFrom(ValueLayout.JAVA_INT, flag ? 1 : 0));
                case Integer number ->
                    append(request, 'u', arena.allocateFrom(ValueLayout.JAVA_INT, number));
                case Object text -> append(request, 's', text.toString());
              });
        }
        check(action, library.call("sd_bus_call", bus, request, 0, 0, result));
      } finally {
        library.call("sd_bus_message_unref", request);
      }
      long reply = result.get(ValueLayout.JAVA_LONG, 0);
      return () -> library.call("sd_bus_message_unref", reply);
    }
  }

  private int append(long message, char type, Object value) {
    return library.call("sd_bus_message_append_basic", message, (int) type, value);
  }

  /**
   * Waits for a message unless one is queued, and discards all queued messages. Returns false if
   * there were none.
   */
  public boolean awaitMessage(Duration timeout) throws IOException {
    // The result is 0 both after a timeout and if a message is already queued.
    int result = library.call("sd_bus_wait", bus, timeout.toMillis() * 1_000);
    check("wait for the system bus", result == -Errno.EINTR ? 0 : result);
    boolean hadMessage = false;
    while ((result = library.call("sd_bus_process", bus, 0)) > 0) {
      hadMessage = true;
    }
    check("read from the system bus", result);
    return hadMessage;
  }

  @Override
  public void close() {
    library.call("sd_bus_flush_close_unref", bus);
  }

  private static void check(String action, int result) throws IOException {
    if (result < 0) {
      String message = "cannot " + action + " (errno " + -result + ")";
      throw result == -Errno.EACCES ? new AccessDeniedException(message) : new IOException(message);
    }
  }
}
