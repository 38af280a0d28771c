package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.deploy.Installation.Said;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.ResourceLock;

/**
 * Tests the identity and isolation of two local users' programs in a shared cluster, following the
 * list in docs/sharing.md. Needs root, as the daemon does.
 */
@ResourceLock(Installation.USERS)
class RunAsIT {
  private static final String ANN = "mosey-own-a";
  private static final String BOB = "mosey-own-b";
  private static final String GROUP = "mosey-own-ab";
  private static Installation mosey;

  @BeforeAll
  static void start() throws IOException {
    mosey = new Installation();
    Installation.assumeRoot();
    Path folder = mosey.folder();
    Files.setPosixFilePermissions(folder, PosixFilePermissions.fromString("rwxr-xr-x"));
    removeUsers();
    mosey.run("groupadd", GROUP).ok();
    for (String user : List.of(ANN, BOB)) {
      String home = folder.resolve(user).toString();
      mosey.run("useradd", "--user-group", "--create-home", "--home-dir", home, user).ok();
      mosey.run("usermod", "--append", "--groups", GROUP, ANN).ok();
      mosey.run("install", "-d", "-m", "700", "-o", user, home + "/run").ok();
      mosey.run("chmod", "700", home).ok();
    }
    mosey.environment().put("MOSD_USERS_SHARED", "on");
    mosey.environment().put("MOSD_USERS_LOGIN", mosey.environment().get("MOSEY_LOGIN"));
    mosey.run("mosixd", "start", "--name", "alpha").ok();
    // Both nodes run on one machine, and users authenticate through the first.
    mosey.environment().put("MOSD_USERS_LOGIN", mosey.folder().resolve("other").toString());
    String first = "127.0.0.1:" + mosey.environment().get("MOSD_PORT");
    // Let every user open /dev/fuse on beta, as udev normally does.
    String withFuse =
        "mkdir dev; mount -t tmpfs tmpfs dev; cp -a /dev/fuse dev; chmod 666 dev/fuse;"
            + " mount --bind dev/fuse /dev/fuse; exec \"$@\"";
    mosey
        .run(
            "unshare", "--mount", "sh", "-c", withFuse, "sh", "mosixd", "start", "--name", "beta",
            "--seed", first)
        .ok();
  }

  @AfterAll
  static void stop() {
    mosey.close();
    removeUsers();
  }

  private static void removeUsers() {
    for (String command : List.of("userdel -f " + ANN, "userdel -f " + BOB, "groupdel " + GROUP)) {
      try {
        new ProcessBuilder(command.split(" "))
            .redirectErrorStream(true)
            .redirectOutput(ProcessBuilder.Redirect.DISCARD)
            .start()
            .waitFor();
      } catch (IOException | InterruptedException left) {
        System.err.println(command + ": " + left.getMessage());
      }
    }
  }

  private static Path home(String user) {
    return mosey.folder().resolve(user);
  }

  /** Runs a script as the given user, in a clean login environment without the cluster key. */
  private static Said as(String user, String script) {
    List<String> words =
        new ArrayList<>(
            List.of("setpriv", "--reuid", user, "--regid", user, "--init-groups", "env", "-i"));
    words.add("HOME=" + home(user));
    words.add("XDG_RUNTIME_DIR=" + home(user) + "/run");
    words.add("MOSEY_LOGIN=" + mosey.environment().get("MOSEY_LOGIN"));
    words.add("PATH=" + mosey.environment().get("PATH"));
    words.addAll(List.of("COLUMNS=100", "NO_COLOR=1", "sh", "-c", "cd && " + script));
    return mosey.run(words.toArray(String[]::new));
  }

  private static String printed(String user, String script) {
    return as(user, script).ok().out();
  }

  private static String state(String id) {
    return mosey.json("mosq", "show", id).path("state").asText();
  }

  private static void awaitFile(Path file) {
    mosey.await(file.toString(), () -> Files.exists(file), there -> there);
  }

  @Test
  void aProgramIsWhoSubmittedIt() {
    String who = "id -un; id -Gn; pwd; umask; ulimit -S -c; echo $HOME $USER";
    String group = ANN + " " + GROUP;
    String submit = "umask 027; ulimit -S -c 0; mosq submit --wait -- sh -c '" + who + "'";
    assertThat(printed(ANN, submit + "; mosq logs last"))
        .endsWith(
            String.join(
                "\n", ANN, group, home(ANN).toString(), "0027", "0", home(ANN) + " " + ANN + "\n"));
    assertThat(printed(BOB, "mosrun id -un")).isEqualTo(BOB + "\n");
  }

  @Test
  void itsResultsAreItsUsers() throws IOException {
    printed(
        ANN,
        "umask 027; mosq submit --wait --stdout got --out made -- sh -c 'echo 1; echo 2 >made'");
    for (String name : List.of("got", "made")) {
      Path file = home(ANN).resolve(name);
      assertThat(Files.getOwner(file)).hasToString(ANN);
      assertThat(Files.getPosixFilePermissions(file))
          .isEqualTo(PosixFilePermissions.fromString("rw-r-----"));
    }
  }

  @Test
  void nobodyReadsAnothersWorkDirectoryOrCheckpoint() {
    String script = "pwd >" + home(ANN) + "/place; echo secret >file; exec sleep 300";
    String job = printed(ANN, "mosq submit --out file -- sh -c '" + script + "'").strip();
    Path place = home(ANN).resolve("place");
    awaitFile(place);
    String work = printed(ANN, "cat place").strip();
    assertThat(as(BOB, "cat " + work + "/file").err()).contains("Permission denied");
    assertThat(as(BOB, "ls " + Path.of(work).getParent().getParent()).err())
        .contains("Permission denied");
    assertThat(printed(ANN, "cat " + work + "/file; mosq cancel " + job)).startsWith("secret\n");
  }

  /** Tries a link as a result file, as a result file's parent directory, and as the stdout file. */
  @Test
  void noLinkBringsAnotherUsersFileOrRoots() throws IOException {
    Path roots = Files.writeString(mosey.folder().resolve("of-root"), "root's");
    Files.setPosixFilePermissions(roots, PosixFilePermissions.fromString("rw-------"));
    String bobs = home(BOB) + "/private";
    printed(BOB, "mkdir -p dir && echo bobs | tee private dir/private");
    for (String secret : List.of(roots.toString(), bobs)) {
      String linked = "ln -s " + secret + " out; cp " + secret + " copy; ln " + secret + " hard; :";
      as(ANN, "mosq submit --wait --out out --out copy --out hard -- sh -c '" + linked + "'");
      for (String name : List.of("out", "copy", "hard")) {
        assertThat(Files.exists(home(ANN).resolve(name), LinkOption.NOFOLLOW_LINKS)).isFalse();
      }
      String before = Files.readString(Path.of(secret));
      Said said = as(ANN, "ln -sf " + secret + " to; mosq submit --wait --stdout to -- echo mine");
      assertThat(said.status()).isNotZero();
      assertThat(Path.of(secret)).hasContent(before.strip());
    }
    String above = "ln -s " + home(BOB) + "/dir dir";
    as(ANN, "mosq submit --wait --out dir/private -- sh -c '" + above + "'");
    assertThat(Files.exists(home(ANN).resolve("dir"), LinkOption.NOFOLLOW_LINKS)).isFalse();
    as(ANN, above + "; mosq submit --wait --stdout dir/new -- echo mine");
    assertThat(home(BOB).resolve("dir/new")).doesNotExist();
  }

  @Test
  void aProgramCanNeitherSignalNorReadTheDaemonOrItsData() throws IOException {
    List<String> nodes = new ArrayList<>();
    mosey.json("mosctl", "status").path("items").forEach(n -> nodes.add(n.path("name").asText()));
    long daemon = mosey.daemon(nodes.getFirst()).pid();
    Path data;
    try (Stream<Path> found = Installation.filesBelow(mosey.folder())) {
      data = found.filter(each -> each.endsWith("identity")).findFirst().orElseThrow().getParent();
    }
    String look =
        "for p in "
            + daemon
            + " $PPID; do kill -9 $p; cat /proc/$p/environ; ls /proc/$p/fd; done;"
            + " cat "
            + data
            + "/identity; ls "
            + data
            + "; ls "
            + mosey.environment().get("MOSEY_KEY_DIR")
            + "/*; echo open; ls -1 /proc/$$/fd; echo no more; env";
    String all = as(ANN, "mosrun sh -c '" + look + "' 2>&1").out();
    assertThat(all.lines().filter(line -> line.matches("(?i).*(not permitted|denied).*")))
        .hasSizeGreaterThanOrEqualTo(8);
    assertThat(all).contains("\nopen\n0\n1\n2\nno more\n").doesNotContain("MOSEY_KEY_DIR", "MOSD_");
  }

  @Test
  void aJavaProgramRunsAsItsUserToo() {
    String jar = mosey.programs().resolve("../share/examples/mosey-examples.jar").toString();
    String submit = "mosq submit --jar " + jar + " --class dev.mosey.examples.Queens -- 18";
    String job = printed(ANN, submit).strip();
    mosey.await("the job's worker to run", () -> state(job), "running"::equals);
    assertThat(mosey.run("pgrep", "-u", ANN, "-f", "Worker").ok().out()).isNotBlank();
    printed(ANN, "mosq cancel " + job);
  }

  @Test
  void aProgramMovesAndIsStillItsUser() {
    String count =
        "for i in 1 2 3; do id -un; touch step$i; until [ -e go$i ]; do sleep 0.1; done; done";
    String job = printed(ANN, "mosq submit --move live -- sh -c '" + count + "'").strip();
    for (int i = 1; i < 3; i++) {
      awaitFile(home(ANN).resolve("step" + i));
      String from = mosey.json("mosq", "show", job).path("host").asText();
      printed(ANN, "migrate " + job + " out");
      mosey.await(
          "another host",
          () -> mosey.json("mosq", "show", job).path("host").asText(),
          host -> !host.isEmpty() && !host.equals(from));
      printed(ANN, "touch go" + i);
    }
    String said = printed(ANN, "touch go3; mosq wait " + job + " >end; mosq logs " + job);
    assertThat(said).isEqualTo((ANN + "\n").repeat(3));
  }

  @Test
  void whatRunsBesideAJobIsItsUserInItsPlace() {
    String job = printed(ANN, "mosq submit -- sh -c 'export WORD=x; exec sleep 300'").strip();
    mosey.await("the job to run", () -> state(job), "running"::equals);
    assertThat(printed(ANN, "mosq exec " + job + " -- sh -c 'id -un; pwd'"))
        .isEqualTo(ANN + "\n" + home(ANN) + "\n");
    // EOF on stdin may arrive after the command has exited, which must not change the exit status.
    printed(ANN, "for i in $(seq 30); do mosq exec " + job + " -- true </dev/null || exit; done");
    printed(ANN, "mosq cancel " + job);
  }

  @Test
  void whatTellsOfAnEndRunsAsItsUser() {
    printed(ANN, "mosq submit --wait --notify 'id -un >told; env >>told' -- true");
    awaitFile(home(ANN).resolve("told"));
    mosey.await(
        "the notify command's output",
        () -> printed(ANN, "cat told"),
        said -> said.contains("MOSEY_STATE"));
    assertThat(printed(ANN, "cat told")).startsWith(ANN + "\n").doesNotContain("MOSD_", "KEY_DIR");
  }

  @Test
  void aMountServesEachUserWithThatUsersRightsAlone() {
    Path common = mosey.folder().resolve("exported");
    mosey.run("install", "-d", "-m", "775", "-g", GROUP, common.toString()).ok();
    String run = "mosrun -r beta --files " + common + " --cwd " + common + " sh -c ";
    printed(ANN, run + "'stat -f -c %T . >type; umask 077; echo private >anns'");
    Said bob = as(BOB, run + "'cat type anns; touch bobs'");

    assertThat(mosey.run("stat", "-c", "%U", common + "/anns").line()).isEqualTo(ANN);
    assertThat(bob.out()).startsWith("fuse").doesNotContain("private");
    assertThat(bob.err()).contains("anns: Permission denied", "'bobs': Permission denied");
  }
}
