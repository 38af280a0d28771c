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
  private static final List<String> NAMES =
      List.of("HUP", "INT", "TERM", "CONT", "TSTP", "WINCH", "USR1", "ALRM");

  /** The JVM can die by these signals and SIGKILL. It reserves most others, or would dump core. */
  private static final List<String> FATAL_NAMES =
      List.of("HUP", "INT", "TERM", "PIPE", "USR1", "USR2", "ALRM");

  private final Tty terminal = new SttyTerminal();
  private volatile FatalSignal fatalSignal;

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
      // The launcher makes the JVM use another signal in place of SIGUSR2.
      if (System.getenv("_JAVA_SR_SIGNUM") != null) {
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

  @Override
  public void stop() {
    kill("-STOP " + pid());
  }

  /** Runs {@code kill}, because the JVM can only raise signals that it handles. */
  private static void kill(String arguments) {
    try {
      new ProcessBuilder("sh", "-c", "kill " + arguments).start().waitFor();
    } catch (IOException e) {
      // This process continues as if it had ignored the signal.
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  @Override
  public void setFatalSignal(FatalSignal signal) {
    fatalSignal = signal;
  }

  @Override
  public void exit(int status) {
    FatalSignal signal = fatalSignal;
    if (signal != null && signal.status() == status && restoreDefaultAction(signal.number())) {
      kill("-" + signal.number() + " " + (signal.isForGroup() ? 0 : pid()));
    }
    // There is nothing to shut down, and halt is milliseconds faster than exit.
    Runtime.getRuntime().halt(status);
  }

  /** Returns true if the signal will now kill this process. */
  private static boolean restoreDefaultAction(int number) {
    try {
      Class<?> signalClass = Class.forName("sun.misc.Signal");
      Class<?> handlerClass = Class.forName("sun.misc.SignalHandler");
      for (String name : FATAL_NAMES) {
        Object signal = signalClass.getConstructor(String.class).newInstance(name);
        if (signalClass.getMethod("getNumber").invoke(signal).equals(number)) {
          installHandler(
              signalClass, handlerClass, name, handlerClass.getField("SIG_DFL").get(null));
          return true;
        }
      }
    } catch (ReflectiveOperationException e) {
      // The exit status still shows the signal.
    }
    return number == KILL;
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
