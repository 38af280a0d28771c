package dev.mosey.tools.wording;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.tools.CliRunner;
import dev.mosey.tools.CliRunner.CliResult;
import dev.mosey.tools.FakeNode;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Optional;
import java.util.function.UnaryOperator;

/**
 * Runs command lines in-process for {@link WordingTest}, and renders each result as a transcript
 * entry that does not depend on the machine, the user or the date.
 */
final class CommandRecorder implements AutoCloseable {
  private static final String SHOWN_HOME = "/home/ann";
  private static final String SHOWN_URL = "http://127.0.0.1:PORT";
  private static final int ATTEMPTS_MAX = 10;

  /** Replaces {@code libexec/configure}, which belongs to the node. Uses only shell builtins. */
  private static final String CONFIGURE_STUB =
      """
      #!/bin/sh
      while read -r request; do :; done
      printf '%s\\n' "$CANNED_CONFIGURATION"
      """;

  private final Path answerDirectory;
  private final Path home;
  private final Path configureStub;

  /** Bound but not listening, so connections are refused and no other process gets the port. */
  private final Socket unreachableSocket = new Socket();

  /** Prepares the empty directory {@code home} as the home and working directory of the tools. */
  CommandRecorder(Path resources, Path home) throws IOException {
    this.answerDirectory = resources.resolve("answers");
    this.home = home.toRealPath();
    try (DirectoryStream<Path> files = Files.newDirectoryStream(resources.resolve("home"))) {
      for (Path file : files) {
        Files.write(this.home.resolve(file.getFileName()), Files.readAllBytes(file));
      }
    }
    configureStub = Files.writeString(this.home.resolve(".configure"), CONFIGURE_STUB);
    Files.setPosixFilePermissions(configureStub, PosixFilePermissions.fromString("rwx------"));
    unreachableSocket.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
  }

  /** Runs a line that starts with the prompt, and returns the line followed by its result. */
  String record(String line) throws IOException {
    Invocation invocation = Invocation.parse(line);
    for (int attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      Optional<String> result = run(invocation);
      if (result.isPresent()) {
        return line + "\n" + result.get();
      }
    }
    throw new AssertionError(line + " took a second or more in each of " + ATTEMPTS_MAX + " runs");
  }

  /** Returns empty if the run was slow enough to change the durations that it printed. */
  private Optional<String> run(Invocation invocation) throws IOException {
    ShiftedClock clock = new ShiftedClock();
    try (FakeNode node = new FakeNode()) {
      CannedAnswers answers = new CannedAnswers(node, clock);
      for (String name : invocation.answers()) {
        answers.load(answerDirectory.resolve(name + ".json"));
      }
      answers.serve();
      String url =
          invocation.isUnreachable()
              ? "http://127.0.0.1:" + unreachableSocket.getLocalPort()
              : node.url();
      CliResult result = createCli(invocation, url, answers).runArgs(invocation.arguments());
      if (!clock.isWithinFirstSecond()) {
        return Optional.empty();
      }
      assertThat(answers.unansweredRequests())
          .as("Requests of %s need exactly one answer in wording/answers", invocation.arguments())
          .isEmpty();
      UnaryOperator<String> normalize =
          text ->
              clock.restore(
                  withoutLocalAccount(text)
                      .replace(url, SHOWN_URL)
                      .replace(home.toString(), SHOWN_HOME));
      return Optional.of(
          render("out|", normalize.apply(result.out()))
              + render("err|", normalize.apply(result.err()))
              + "exit "
              + result.status()
              + "\n");
    }
  }

  private CliRunner createCli(Invocation invocation, String url, CannedAnswers answers) {
    CliRunner cli =
        new CliRunner(home)
            .withEnv("USER", "ann")
            .withEnv("NO_COLOR", "1")
            .withEnv("MOSEY_NODE", url)
            // The default is the login socket of a real node on this machine.
            .withEnv("MOSEY_LOGIN", home.resolve("no-login-socket").toString())
            .withEnv("MOSEY_CONFIGURE", configureStub.toString())
            .withEnv("CANNED_CONFIGURATION", answers.configuration())
            .withStdin(invocation.input());
    return invocation.isTerminal() ? cli.onTerminal() : cli;
  }

  /** Prefixes each line, and marks line endings that an editor would otherwise change. */
  private static String render(String prefix, String output) {
    StringBuilder text = new StringBuilder();
    for (String line : output.lines().toList()) {
      text.append(prefix).append(line.isEmpty() ? "" : " " + line);
      text.append(line.endsWith(" ") ? "<eol>\n" : "\n");
    }
    if (!output.isEmpty() && !output.endsWith("\n")) {
      text.append("(no final newline)\n");
    }
    return text.toString();
  }

  @Override
  public void close() throws IOException {
    unreachableSocket.close();
  }

  /** The sample jobs belong to ann, who may or may not have an account on this machine. */
  private static String withoutLocalAccount(String text) {
    return text.replaceAll("UserId=ann\\(\\d+\\) GroupId=\\S+", "UserId=ann GroupId=N/A")
        .replaceAll("User/Group: ann/\\S+", "User/Group: ann/N/A");
  }
}
