package dev.mosey.tools;

import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.util.List;
import java.util.Map;
import java.util.function.IntConsumer;

/**
 * Handles signals sent to this JVM. The JDK's only signal API is {@code sun.misc.Signal}, which is
 * accessed by reflection to avoid compiler warnings.
 */
final class JvmSignals implements Signals {
  private static final Map<String, Integer> NUMBERS =
      Map.of("HUP", HUP, "INT", INT, "TERM", TERM, "CONT", CONT, "TSTP", TSTP, "WINCH", WINCH);

  private final Tty terminal = new SttyTerminal();

  @Override
  public void listen(IntConsumer listener) {
    try {
      Class<?> signal = Class.forName("sun.misc.Signal");
      Class<?> handler = Class.forName("sun.misc.SignalHandler");
      Object ours =
          Proxy.newProxyInstance(
              JvmSignals.class.getClassLoader(),
              new Class<?>[] {handler},
              (proxy, method, arguments) -> {
                if (method.getName().equals("handle")) {
                  listener.accept(
                      NUMBERS.get((String) signal.getMethod("getName").invoke(arguments[0])));
                }
                return null;
              });
      for (String name : List.copyOf(NUMBERS.keySet())) {
        take(signal, handler, name, ours);
      }
    } catch (ReflectiveOperationException missing) {
      // Without handlers, SIGINT and SIGTERM terminate this process and, as a result, the program.
    }
  }

  private static void take(Class<?> signal, Class<?> handler, String name, Object ours)
      throws ReflectiveOperationException {
    try {
      Object which = signal.getConstructor(String.class).newInstance(name);
      signal.getMethod("handle", signal, handler).invoke(null, which, ours);
    } catch (InvocationTargetException reserved) {
      // The JVM reserves this signal.
    }
  }

  /** Runs {@code kill}, because the JVM can only raise signals that can be handled. */
  @Override
  public void stop() {
    try {
      long self = ProcessHandle.current().pid();
      new ProcessBuilder("sh", "-c", "kill -STOP " + self).start().waitFor();
    } catch (IOException missing) {
      // This process keeps running and the shell keeps waiting, while the program stays suspended.
    } catch (InterruptedException interrupted) {
      Thread.currentThread().interrupt();
    }
  }

  @Override
  public void end(int status) {
    Runtime.getRuntime().halt(status);
  }

  @Override
  public Tty terminal() {
    return terminal;
  }

  @Override
  public long pid() {
    return ProcessHandle.current().pid();
  }

  @Override
  public boolean isOwn() {
    return true;
  }
}
