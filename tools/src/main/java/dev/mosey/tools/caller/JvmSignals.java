package dev.mosey.tools.caller;

import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.util.List;
import java.util.function.IntConsumer;

/**
 * Handles signals sent to this JVM. The JDK's only signal API is {@code sun.misc.Signal}, which is
 * accessed by reflection to avoid compiler warnings.
 */
final class JvmSignals implements Signals {
  private static final List<String> NAMES = List.of("HUP", "INT", "TERM", "CONT", "TSTP", "WINCH");

  private final Tty terminal = new SttyTerminal();

  @Override
  public void listen(IntConsumer listener) {
    try {
      Class<?> signalClass = Class.forName("sun.misc.Signal");
      Class<?> handlerClass = Class.forName("sun.misc.SignalHandler");
      Object handlerProxy =
          Proxy.newProxyInstance(
              JvmSignals.class.getClassLoader(),
              new Class<?>[] {handlerClass},
              (proxy, method, arguments) -> {
                if (method.getName().equals("handle")) {
                  listener.accept(
                      (Integer) signalClass.getMethod("getNumber").invoke(arguments[0]));
                }
                return null;
              });
      for (String name : NAMES) {
        installHandler(signalClass, handlerClass, name, handlerProxy);
      }
      // For srun, the launcher makes the JVM use another signal in place of SIGUSR2.
      if (System.getenv("_JAVA_SR_SIGNUM") != null) {
        installHandler(signalClass, handlerClass, "USR1", handlerProxy);
        installHandler(signalClass, handlerClass, "USR2", handlerProxy);
      }
    } catch (ReflectiveOperationException e) {
      // Without handlers, SIGINT and SIGTERM terminate this process and, as a result, the program.
    }
  }

  private static void installHandler(
      Class<?> signalClass, Class<?> handlerClass, String name, Object handlerProxy)
      throws ReflectiveOperationException {
    try {
      Object namedSignal = signalClass.getConstructor(String.class).newInstance(name);
      signalClass
          .getMethod("handle", signalClass, handlerClass)
          .invoke(null, namedSignal, handlerProxy);
    } catch (InvocationTargetException e) {
      // The JVM reserves this signal.
    }
  }

  /** Runs {@code kill}, because the JVM can only raise signals that can be handled. */
  @Override
  public void stop() {
    try {
      long pid = ProcessHandle.current().pid();
      new ProcessBuilder("sh", "-c", "kill -STOP " + pid).start().waitFor();
    } catch (IOException e) {
      // This process keeps running and the shell keeps waiting, while the program stays suspended.
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  @Override
  public void exit(int status) {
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
  public boolean isCurrentProcess() {
    return true;
  }
}
