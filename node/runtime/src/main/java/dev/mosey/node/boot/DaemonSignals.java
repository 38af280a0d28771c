package dev.mosey.node.boot;

import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.util.function.Consumer;

/**
 * Handles the daemon's termination signals. {@code sun.misc.Signal} is the JDK's only way to
 * distinguish SIGINT from SIGTERM and to choose the exit status; it is called by reflection to
 * avoid compiler warnings. If it is unavailable, a shutdown hook treats both signals as SIGTERM.
 */
final class DaemonSignals {
  private DaemonSignals() {}

  /**
   * Replaces the JVM's default handling of SIGTERM, SIGINT and SIGHUP with the listener.
   *
   * @param listener called with {@code TERM}, {@code INT} or {@code HUP} on a JVM thread
   */
  static void listen(Consumer<String> listener) {
    try {
      Class<?> signalClass = Class.forName("sun.misc.Signal");
      Class<?> handlerClass = Class.forName("sun.misc.SignalHandler");
      Object handlerProxy =
          Proxy.newProxyInstance(
              DaemonSignals.class.getClassLoader(),
              new Class<?>[] {handlerClass},
              (proxy, method, arguments) -> {
                if (method.getName().equals("handle")) {
                  listener.accept((String) signalClass.getMethod("getName").invoke(arguments[0]));
                }
                return null;
              });
      for (String name : new String[] {"TERM", "INT", "HUP"}) {
        signalClass
            .getMethod("handle", signalClass, handlerClass)
            .invoke(null, signalClass.getConstructor(String.class).newInstance(name), handlerProxy);
      }
    } catch (ClassNotFoundException
        | NoSuchMethodException
        | IllegalAccessException
        | InstantiationException
        | InvocationTargetException e) {
      installShutdownHook(listener);
    }
  }

  private static void installShutdownHook(Consumer<String> listener) {
    Thread main = Thread.currentThread();
    Runtime.getRuntime()
        .addShutdownHook(
            new Thread(
                () -> {
                  listener.accept("TERM");
                  try {
                    main.join();
                  } catch (InterruptedException e) {
                    Thread.currentThread().interrupt();
                  }
                },
                "mosd-stop"));
  }
}
