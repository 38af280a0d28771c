package dev.mosey.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * A private sshd with generated keys, used as a baseline in benchmarks. It runs as the user of a
 * testbed's machine, because root's account may be locked, and it exits with that machine.
 */
final class SshServer {
  static final Path PROGRAM = Path.of("/usr/sbin/sshd");

  private SshServer() {}

  /**
   * Writes the configuration and returns the shell command that creates the keys and starts sshd.
   */
  static String prepare(Path directory, String address, int port) throws IOException {
    Files.writeString(
        directory.resolve("sshd"),
        """
        Port %3$d
        ListenAddress %2$s
        HostKey %1$s/host
        AuthorizedKeysFile %1$s/user.pub
        PidFile none
        StrictModes no
        UsePAM no
        PasswordAuthentication no
        Subsystem sftp internal-sftp
        """
            .formatted(directory, address, port));
    return ("for key in host user; do ssh-keygen -q -t ed25519 -N '' -f %1$s/$key; done;"
            + " %2$s -f %1$s/sshd")
        .formatted(directory, PROGRAM);
  }

  /** Returns the options with which {@code ssh} and {@code sshfs} log in. */
  static String clientOptions(Path directory, int port) {
    return ("-p %2$d -o IdentityFile=%1$s/user -o UserKnownHostsFile=%1$s/known"
            + " -o StrictHostKeyChecking=no -o LogLevel=ERROR")
        .formatted(directory, port);
  }
}
