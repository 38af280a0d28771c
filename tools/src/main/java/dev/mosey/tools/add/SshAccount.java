package dev.mosey.tools.add;

import dev.mosey.protocol.key.SystemService;
import dev.mosey.tools.caller.Caller;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * A local account whose ssh keys, settings and known hosts are used.
 *
 * @param program the command that starts ssh as that account
 */
record SshAccount(List<String> program, Map<String, String> environment) {
  private static final String AGENT_VARIABLE = "SSH_AUTH_SOCK";

  /** Returns the accounts to try. Under sudo, these are root if it uses ssh, then sudo's caller. */
  static List<SshAccount> candidates(Path ssh, Caller caller, boolean isService) {
    SshAccount current = new SshAccount(List.of(ssh.toString()), caller.environment());
    String user = caller.variable("SUDO_USER");
    if (!isService || !SystemService.isRoot() || user == null || user.equals("root")) {
      return List.of(current);
    }
    Map<String, String> environment = new HashMap<>(caller.environment());
    findAgent().ifPresent(socket -> environment.putIfAbsent(AGENT_VARIABLE, socket));
    SshAccount sudoCaller =
        new SshAccount(
            List.of(
                "setpriv",
                "--reuid=" + user,
                "--regid=" + caller.variable("SUDO_GID"),
                "--init-groups",
                ssh.toString()),
            environment);
    return Files.isDirectory(caller.home().resolve(".ssh"))
        ? List.of(current, sudoCaller)
        : List.of(sudoCaller);
  }

  /** sudo removes the caller's agent from the command's environment, but keeps it in its own. */
  private static Optional<String> findAgent() {
    try {
      long parentPid = ProcessHandle.current().parent().map(ProcessHandle::pid).orElse(0L);
      return Stream.of(
              Files.readString(
                      Path.of("/proc/" + parentPid + "/environ"), StandardCharsets.ISO_8859_1)
                  .split("\0"))
          .filter(entry -> entry.startsWith(AGENT_VARIABLE + "="))
          .map(entry -> entry.substring(AGENT_VARIABLE.length() + 1))
          .findFirst();
    } catch (IOException e) {
      return Optional.empty();
    }
  }

  /** Returns the ssh command line, up to the remote command. */
  List<String> command(SshDestination destination, List<String> sshOptions, boolean mayPrompt) {
    List<String> command = new ArrayList<>(program);
    command.addAll(List.of("-T", "-a", "-x"));
    command.addAll(sshOptions);
    for (String option :
        List.of(
            "BatchMode=" + (mayPrompt ? "no" : "yes"),
            "ConnectTimeout=15",
            "ServerAliveInterval=15",
            "ServerAliveCountMax=4",
            "LogLevel=ERROR",
            "ClearAllForwardings=yes",
            "RemoteCommand=none")) {
      command.addAll(List.of("-o", option));
    }
    command.addAll(destination.sshArguments());
    return command;
  }
}
