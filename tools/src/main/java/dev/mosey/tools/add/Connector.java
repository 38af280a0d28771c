package dev.mosey.tools.add;

import dev.mosey.protocol.option.Failure;
import dev.mosey.protocol.text.FileTrouble;
import dev.mosey.tools.command.CommandContext;
import dev.mosey.tools.service.Autostart;
import dev.mosey.tools.service.JoinCommands;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.locks.ReentrantLock;

/**
 * Starts {@code there.sh} on a machine, for {@code moskey add}, {@code upgrade} and {@code remove}.
 */
final class Connector {
  private static final int PASSWORD_PROMPTS_MAX = 3;

  private final CommandContext context;
  private final List<SshAccount> accounts;
  private final byte[] script;

  /** Held during a prompt, so that only one machine prompts at a time. */
  private final ReentrantLock promptLock = new ReentrantLock();

  /**
   * Prepares the script.
   *
   * @param installation the local installation, or null
   * @param isService whether to act on the machines' system service, as root
   */
  Connector(CommandContext context, Installation installation, boolean isService) {
    this(context, installation, isService, /* installDirectory= */ null);
  }

  /** Also sets where a personal installation goes; null selects the default. */
  Connector(
      CommandContext context,
      Installation installation,
      boolean isService,
      String installDirectory) {
    this.context = context;
    this.accounts = SshAccount.candidates(findSsh(context), context.caller(), isService);
    this.script = buildScript(installation, isService, installDirectory);
  }

  static Path findSsh(CommandContext context) {
    Path ssh = JoinCommands.findProgram(context, "ssh");
    if (ssh == null) {
      throw Failure.refused("cannot find ssh on the PATH", "install openssh-client");
    }
    return ssh;
  }

  SshLogin login(SshDestination destination) {
    return login(destination, List.of());
  }

  /** Tries each account without prompts, and then the last one interactively. */
  SshLogin login(SshDestination destination, List<String> sshOptions) {
    List<String> diagnostics = List.of();
    for (SshAccount account : accounts) {
      SshLogin login =
          start(
              account.command(destination, sshOptions, /* mayPrompt= */ false),
              account.environment(),
              /* terminal= */ null);
      if (awaitScript(login, destination)) {
        return login;
      }
      diagnostics = login.diagnostics();
    }
    if (!context.caller().terminal().err() || !SshErrors.needsInteractiveLogin(diagnostics)) {
      throw SshErrors.toFailure(destination, diagnostics, /* wasInteractive= */ false);
    }
    promptLock.lock();
    try {
      SshAccount account = accounts.getLast();
      SshLogin login =
          start(
              account.command(destination, sshOptions, /* mayPrompt= */ true),
              account.environment(),
              context.caller().err());
      if (awaitScript(login, destination)) {
        return login;
      }
      throw SshErrors.toFailure(destination, login.diagnostics(), /* wasInteractive= */ true);
    } finally {
      promptLock.unlock();
    }
  }

  /** Runs the script on this machine, which need not have sshd. */
  SshLogin loginLocally() {
    Map<String, String> environment = new HashMap<>(context.caller().environment());
    environment.put("MOSEY_KEY_DIR", context.keys().directory().path().toString());
    SshLogin login = start(List.of("/bin/sh", "-c"), environment, /* terminal= */ null);
    if (!awaitScript(login, SshDestination.parse("localhost"))) {
      throw Failure.refused(
          "cannot run sh: " + String.join("; ", login.diagnostics()), /* hint= */ null);
    }
    return login;
  }

  private boolean awaitScript(SshLogin login, SshDestination destination) {
    return login.awaitLogin(
        attempt -> attempt < PASSWORD_PROMPTS_MAX ? askSudoPassword(destination) : "");
  }

  /** Asks for each machine, so that no machine receives another's password. */
  private String askSudoPassword(SshDestination destination) {
    if (!context.caller().terminal().in() || !context.caller().terminal().out()) {
      return "";
    }
    promptLock.lock();
    try {
      char[] password =
          System.console().readPassword("[sudo] password on %s: ", destination.account());
      return password == null ? "" : new String(password);
    } finally {
      promptLock.unlock();
    }
  }

  private SshLogin start(
      List<String> command, Map<String, String> environment, PrintStream terminal) {
    try {
      return new SshLogin(command, environment, script, terminal);
    } catch (IOException e) {
      throw Failure.refused("cannot start ssh: " + e.getMessage(), /* hint= */ null);
    }
  }

  /**
   * Builds the script for the remote machine. The script embeds this installation's launcher, which
   * locates a Java runtime.
   */
  private static byte[] buildScript(
      Installation installation, boolean isService, String installDirectory) {
    try {
      String launcher = installation == null ? "" : installation.launcher();
      String script =
          shellAssignment("launcher", launcher)
              + shellAssignment("install_dir", Objects.requireNonNullElse(installDirectory, ""))
              + Autostart.script()
              + readResource("there.sh");
      script =
          isService
              ? shellAssignment("script", script + readResource("service.sh") + "main")
                  + readResource("as-root.sh")
              : script + "main";
      return script.getBytes(StandardCharsets.UTF_8);
    } catch (IOException e) {
      throw Failure.refused(
          "the local Mosey installation is damaged: " + FileTrouble.why(e), /* hint= */ null);
    }
  }

  private static String shellAssignment(String name, String value) {
    return name + "='" + value.replace("'", "'\\''") + "'\n";
  }

  private static String readResource(String resource) throws IOException {
    try (InputStream in = Connector.class.getResourceAsStream(resource)) {
      return new String(in.readAllBytes(), StandardCharsets.UTF_8);
    }
  }
}
