package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.deploy.Installation.CommandResult;
import dev.mosey.protocol.key.Pass;
import dev.mosey.testkit.Prerequisites;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.parallel.ResourceLock;

/**
 * Tests the identity and isolation of two local users' programs in a shared cluster, following the
 * list in docs/administrators/sharing.md. Needs root, as the daemon does.
 */
@ResourceLock(Installation.USERS_LOCK)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class RunAsIT {
  private static final String ANN = "mosey-own-a";
  private static final String BOB = "mosey-own-b";
  private static final String GROUP = "mosey-own-ab";
  private static Installation mosey;

  @BeforeAll
  static void start() throws IOException {
    mosey = new Installation();
    Prerequisites.assumeRoot();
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
    // A snapshot of this whole machine would take minutes.
    mosey.environment().put("MOSD_SYSTEM_PATHS", "/etc");
    mosey.environment().put("MOSD_USERS_LOGIN", mosey.environment().get("MOSEY_LOGIN"));
    mosey.run("mosixd", "start", "--name", "alpha").ok();
    // Both nodes run on one machine, and users authenticate through the first.
    mosey.environment().put("MOSD_USERS_LOGIN", mosey.folder().resolve("other").toString());
    String seed = "127.0.0.1:" + mosey.environment().get("MOSD_PORT");
    // Let every user open /dev/fuse on beta, as udev normally does.
    String withFuse =
        "mkdir dev; mount -t tmpfs tmpfs dev; cp -a /dev/fuse dev; chmod 666 dev/fuse;"
            + " mount --bind dev/fuse /dev/fuse;";
    // Inside a mount, commands trust only the default login socket.
    String withLogin =
        "mount -t tmpfs -o mode=755 tmpfs /run; mkdir /run/mosey; ln -s $MOSD_USERS_LOGIN "
            + Pass.SOCKET;
    String setup = withFuse + withLogin + "; exec \"$@\"";
    mosey
        .run(
            "unshare", "--mount", "sh", "-c", setup, "sh", "mosixd", "start", "--name", "beta",
            "--seed", seed)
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
      } catch (IOException | InterruptedException e) {
        System.err.println(command + ": " + e.getMessage());
      }
    }
  }

  private static Path home(String user) {
    return mosey.folder().resolve(user);
  }

  /** Runs a script as the given user, in a clean login environment without the cluster key. */
  private static CommandResult runAs(String user, String script) {
    List<String> command =
        new ArrayList<>(
            List.of("setpriv", "--reuid", user, "--regid", user, "--init-groups", "env", "-i"));
    command.add("HOME=" + home(user));
    command.add("XDG_RUNTIME_DIR=" + home(user) + "/run");
    command.add("MOSEY_LOGIN=" + mosey.environment().get("MOSEY_LOGIN"));
    command.add("PATH=" + mosey.environment().get("PATH"));
    command.addAll(List.of("COLUMNS=100", "NO_COLOR=1", "sh", "-c", "cd && " + script));
    return mosey.run(command.toArray(String[]::new));
  }

  private static String outputAs(String user, String script) {
    return runAs(user, script).ok().out();
  }

  private static String state(String id) {
    return mosey.json("mosq", "show", id).path("state").asText();
  }

  private static void awaitFile(Path file) {
    mosey.await(file.toString(), () -> Files.exists(file), exists -> exists);
  }

  @Test
  void programRunsAsSubmitter() {
    String printIdentity = "id -un; id -Gn; pwd; umask; ulimit -S -c; echo $HOME $USER";
    String group = ANN + " " + GROUP;
    String submit =
        "umask 027; ulimit -S -c 0; mosq submit --wait -- sh -c '" + printIdentity + "'";
    assertThat(outputAs(ANN, submit + "; mosq logs last"))
        .endsWith(
            String.join(
                "\n", ANN, group, home(ANN).toString(), "0027", "0", home(ANN) + " " + ANN + "\n"));
    assertThat(outputAs(BOB, "mosrun id -un")).isEqualTo(BOB + "\n");
  }

  @Test
  void shortTasksShareLanesOfTheirOwnUser() {
    String submit =
        "mosq submit --wait -o quiet --move never -a 1-200 -- sh -c 'echo $(id -un) $PPID $(cat"
            + " /proc/$PPID/comm) >/dev/stdout'";
    List<String> lines = outputAs(ANN, "mosq logs $(" + submit + ")").lines().toList();

    assertThat(lines).hasSize(200).allMatch(line -> line.startsWith(ANN + " "));
    assertThat(lines.stream().filter(line -> line.endsWith(" mosd-lane")).toList()).isNotEmpty();
    assertThat(new HashSet<>(lines)).hasSizeLessThan(100);
  }

  @Test
  void copyOnAnotherHomeIsPrivateToItsOwner() {
    String submit =
        "mkdir trip; cd trip; echo secret >input; mosq submit --home beta --system host -o quiet"
            + " --wait --stdout out -- sh -c 'cp input result; id -un'";
    String id = outputAs(ANN, submit).strip();
    assertThat(outputAs(ANN, "cd trip; cat result out; stat -c %U result out"))
        .isEqualTo("secret\n" + (ANN + "\n").repeat(3));

    String copy =
        mosey.run("find", mosey.folder().toString(), "-path", "*/copies-1/*/trip/input").line();
    assertThat(outputAs(ANN, "cat " + copy)).isEqualTo("secret\n");
    assertThat(runAs(BOB, "cat " + copy).err()).contains("Permission denied");
    for (String option : List.of("--to stolen", "--discard --yes")) {
      assertThat(runAs(BOB, "mosq results " + id + " " + option).err()).contains("owner");
    }
    assertThat(home(BOB).resolve("stolen")).doesNotExist();
    String borrowing =
        "mkdir trip; cd trip; mosq submit --home beta --system host --follow --"
            + " env -u MOSEY_LOGIN MOSEY_COPY="
            + id
            + " mosq submit true";
    assertThat(runAs(BOB, borrowing).err()).contains("not a job of yours");
  }

  @Test
  void fetchesAndTheTrashRunAsTheirUser() {
    String submit =
        "mkdir -p fetch/project; cd fetch/project; echo old >../data;"
            + " mosq submit --home beta --system host --follow --"
            + " sh -c 'cd ..; cat data; echo new >data'";
    assertThat(outputAs(ANN, submit + "; cat ../data")).isEqualTo("old\nnew\n");

    String kept =
        mosey.run("find", mosey.folder().toString(), "-path", "*/trash-1/*/fetch/data").line();
    assertThat(runAs(BOB, "cat " + kept).err()).contains("Permission denied");
    assertThat(outputAs(BOB, "mosq trash")).doesNotContain("fetch");
    assertThat(outputAs(ANN, "cd fetch; mosq trash --restore data >&2; cat data; stat -c %U data"))
        .isEqualTo("old\n" + ANN + "\n");
    outputAs(ANN, "mosq trash --empty");
    assertThat(Path.of(kept)).doesNotExist();
  }

  @Test
  void usersShareSnapshotThatNoneCanChange() {
    String view =
        "mosq submit --follow --system home --on beta -- sh -c 'id -un; ls /etc/profile"
            + " /etc/shadow; findmnt -no OPTIONS /etc; ssh -G x | grep -c ^hostname' 2>&1";
    for (String user : List.of(ANN, BOB)) {
      assertThat(outputAs(user, view))
          .contains(user, "/etc/profile\n", "shadow': No such file", "ro,nosuid");
    }
    String root =
        mosey
            .run("find", mosey.folder().toString(), "-path", "*/beta/snapshots-1/*/root", "-prune")
            .out()
            .strip();
    assertThat(outputAs(BOB, "cd " + root + " && ls etc/profile && find . ! -type l -writable"))
        .isEqualTo("etc/profile\n");
    assertThat(runAs(BOB, "mosctl systems --clear").status()).isEqualTo(1);
  }

  @Test
  void taskInSnapshotKeepsSupplementaryGroup() {
    outputAs(ANN, "echo a >grouped; chgrp " + GROUP + " grouped");
    String run = "mosrun --system home --move never -r beta ";
    assertThat(outputAs(ANN, run + "sh -c 'sed -i s/a/b/ grouped; cp -p grouped twin' 2>&1"))
        .doesNotContain("group");
    assertThat(outputAs(ANN, "stat -c %G grouped twin").lines()).containsExactly(GROUP, GROUP);
    assertThat(outputAs(ANN, run + "cat /proc/self/setgroups")).isEqualTo("deny\n");
  }

  @Test
  void programThatOnlyItsGroupMayExecuteStaysAtHome() throws IOException {
    Path program = Files.createTempFile(Path.of("/opt"), "mosey-test-", "");
    try {
      mosey.run("install", "-m", "754", "-g", GROUP, "/bin/true", program.toString()).ok();
      assertThat(outputAs(ANN, "mosq submit --wait --system home " + program + " 2>&1"))
          .contains(program + " is not readable and executable");
    } finally {
      Files.delete(program);
    }
  }

  @Test
  void warnsOfFileThatMayLoseItsGroup() {
    outputAs(ANN, "mkdir lab; touch lab/data; chgrp -R " + GROUP + " lab");
    String edit = "mosrun --move transparent -r alpha cat lab/data 2>&1";
    assertThat(outputAs(ANN, edit)).contains("lab/data may lose its group");
    assertThat(outputAs(ANN, "chmod g+s lab; " + edit)).doesNotContain("group");
  }

  @Test
  void jobStepRunsAsSubmitter() {
    Path srun = mosey.binDirectory().resolveSibling("share/slurm/bin/srun");
    assertThat(outputAs(BOB, srun + " -O -n2 sh -c 'test -w $MOSEY_STEP_SOCKET && id -un'"))
        .isEqualTo((BOB + "\n").repeat(2));
  }

  @Test
  void resultFilesBelongToSubmitter() throws IOException {
    outputAs(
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
  void otherUserCannotReadWorkDirectory() {
    String script = "pwd >" + home(ANN) + "/place; echo secret >file; exec sleep 300";
    String id = outputAs(ANN, "mosq submit --out file -- sh -c '" + script + "'").strip();
    Path pathFile = home(ANN).resolve("place");
    awaitFile(pathFile);
    String workDirectory = outputAs(ANN, "cat place").strip();
    assertThat(runAs(BOB, "cat " + workDirectory + "/file").err()).contains("Permission denied");
    assertThat(runAs(BOB, "ls " + Path.of(workDirectory).getParent().getParent()).err())
        .contains("Permission denied");
    assertThat(outputAs(ANN, "cat " + workDirectory + "/file; mosq cancel " + id))
        .startsWith("secret\n");
  }

  /** Tries a link as a result file, as a result file's parent directory, and as the stdout file. */
  @Test
  void linksGiveNoAccessToFilesOfRootOrOtherUsers() throws IOException {
    Path rootFile = Files.writeString(mosey.folder().resolve("of-root"), "root's");
    Files.setPosixFilePermissions(rootFile, PosixFilePermissions.fromString("rw-------"));
    String bobFile = home(BOB) + "/private";
    outputAs(BOB, "mkdir -p dir && echo bobs | tee private dir/private");
    for (String secret : List.of(rootFile.toString(), bobFile)) {
      String linkScript =
          "ln -s " + secret + " out; cp " + secret + " copy; ln " + secret + " hard; :";
      runAs(
          ANN, "mosq submit --wait --out out --out copy --out hard -- sh -c '" + linkScript + "'");
      for (String name : List.of("out", "copy", "hard")) {
        assertThat(Files.exists(home(ANN).resolve(name), LinkOption.NOFOLLOW_LINKS)).isFalse();
      }
      String originalContent = Files.readString(Path.of(secret));
      CommandResult result =
          runAs(ANN, "ln -sf " + secret + " to; mosq submit --wait --stdout to -- echo mine");
      assertThat(result.status()).isNotZero();
      assertThat(Path.of(secret)).hasContent(originalContent.strip());
    }
    String linkParent = "ln -s " + home(BOB) + "/dir dir";
    runAs(ANN, "mosq submit --wait --out dir/private -- sh -c '" + linkParent + "'");
    assertThat(Files.exists(home(ANN).resolve("dir"), LinkOption.NOFOLLOW_LINKS)).isFalse();
    runAs(ANN, linkParent + "; mosq submit --wait --stdout dir/new -- echo mine");
    assertThat(home(BOB).resolve("dir/new")).doesNotExist();
  }

  @Test
  void programCannotSignalDaemonOrReadDaemonData() throws IOException {
    List<String> nodes = new ArrayList<>();
    mosey
        .json("mosctl", "status")
        .path("items")
        .forEach(node -> nodes.add(node.path("name").asText()));
    long daemonPid = mosey.daemon(nodes.getFirst()).pid();
    Path data;
    try (Stream<Path> files = Installation.filesBelow(mosey.folder())) {
      data = files.filter(file -> file.endsWith("identity")).findFirst().orElseThrow().getParent();
    }
    String probeScript =
        "for p in "
            + daemonPid
            + " $PPID; do kill -9 $p; cat /proc/$p/environ; ls /proc/$p/fd; done;"
            + " cat "
            + data
            + "/identity; ls "
            + data
            + "; ls "
            + mosey.environment().get("MOSEY_KEY_DIR")
            + "/*; echo open; ls -1 /proc/$$/fd; echo no more; env";
    String output = runAs(ANN, "mosrun sh -c '" + probeScript + "' 2>&1").out();
    assertThat(output.lines().filter(line -> line.matches("(?i).*(not permitted|denied).*")))
        .hasSizeGreaterThanOrEqualTo(8);
    assertThat(output)
        .contains("\nopen\n0\n1\n2\nno more\n")
        .doesNotContain("MOSEY_KEY_DIR", "MOSD_");
  }

  @Test
  void javaProgramRunsAsSubmitter() {
    String jar = mosey.binDirectory().resolve("../share/examples/mosey-examples.jar").toString();
    String submit = "mosq submit --jar " + jar + " --class dev.mosey.examples.Queens -- 18";
    String id = outputAs(ANN, submit).strip();
    mosey.await("the job's worker to run", () -> state(id), "running"::equals);
    assertThat(mosey.run("pgrep", "-u", ANN, "-f", "Worker").ok().out()).isNotBlank();
    outputAs(ANN, "mosq cancel " + id);
  }

  @Test
  void programKeepsUserAfterMigration() {
    String script =
        "for i in 1 2 3; do id -un; touch step$i; until [ -e go$i ]; do sleep 0.1; done; done";
    String id = outputAs(ANN, "mosq submit --move transparent -- sh -c '" + script + "'").strip();
    for (int i = 1; i < 3; i++) {
      awaitFile(home(ANN).resolve("step" + i));
      String source = mosey.json("mosq", "show", id).path("host").asText();
      outputAs(ANN, "migrate " + id + " out");
      mosey.await(
          "another host",
          () -> mosey.json("mosq", "show", id).path("host").asText(),
          host -> !host.isEmpty() && !host.equals(source));
      outputAs(ANN, "touch go" + i);
    }
    String output = outputAs(ANN, "touch go3; mosq wait " + id + " >end; mosq logs " + id);
    assertThat(output).isEqualTo((ANN + "\n").repeat(3));
  }

  @Test
  void largeProgramMigratesDirectlyAsItsUser() {
    String submit =
        """
        mosq submit --move transparent -A 1h --lock --on alpha -- perl -e '
          $x = "x"; $x x= 99e6; sleep 1 until -e "end-large"; print $x =~ tr/x//, `id -un`'
        """;
    String id = outputAs(ANN, submit).strip();
    mosey.await(
        "the job to grow",
        () -> mosey.json("mosq", "show", id).path("rss_bytes").asLong(),
        bytes -> bytes > 99e6);
    assertThat(outputAs(ANN, "migrate " + id + " beta && mosq show " + id))
        .contains("no usable checkpoint");
    assertThat(outputAs(ANN, "touch end-large; mosq wait " + id + " >end; mosq logs " + id))
        .isEqualTo("99000000" + ANN + "\n");
  }

  @Test
  void execRunsAsJobUserInJobDirectory() {
    String id = outputAs(ANN, "mosq submit -- sh -c 'export WORD=x; exec sleep 300'").strip();
    mosey.await("the job to run", () -> state(id), "running"::equals);
    assertThat(outputAs(ANN, "mosq exec " + id + " -- sh -c 'id -un; pwd'"))
        .isEqualTo(ANN + "\n" + home(ANN) + "\n");
    // EOF on stdin may arrive after the command has exited, which must not change the exit status.
    outputAs(ANN, "for i in $(seq 30); do mosq exec " + id + " -- true </dev/null || exit; done");
    outputAs(ANN, "mosq cancel " + id);
  }

  @Test
  void notifyCommandRunsAsSubmitter() {
    outputAs(ANN, "mosq submit --wait --notify 'id -un >told; env >>told' -- true");
    awaitFile(home(ANN).resolve("told"));
    mosey.await(
        "the notify command's output",
        () -> outputAs(ANN, "cat told"),
        output -> output.contains("MOSEY_STATE"));
    assertThat(outputAs(ANN, "cat told")).startsWith(ANN + "\n").doesNotContain("MOSD_", "KEY_DIR");
  }

  @Test
  void mountEnforcesPermissionsOfEachUser() {
    Path exportedDirectory = mosey.folder().resolve("exported");
    mosey.run("install", "-d", "-m", "775", "-g", GROUP, exportedDirectory.toString()).ok();
    String run =
        "mosrun -r beta --files " + exportedDirectory + " --cwd " + exportedDirectory + " sh -c ";
    outputAs(ANN, run + "'stat -f -c %T . >type; umask 077; echo private >anns'");
    CommandResult bobResult = runAs(BOB, run + "'cat type anns; touch bobs'");

    assertThat(mosey.run("stat", "-c", "%U", exportedDirectory + "/anns").line()).isEqualTo(ANN);
    assertThat(bobResult.out()).startsWith("fuse").doesNotContain("private");
    assertThat(bobResult.err()).contains("anns: Permission denied", "'bobs': Permission denied");
  }

  @Test
  void jobSubmittedInMountRunsAsSubmitter() {
    outputAs(
        ANN, "mkdir nested && printf '#!/bin/sh\\nid -un; echo $MOSEY_HOME\\n' >nested/inner.sh");
    String script =
        "stat -f -c %T .; unset MOSEY_LOGIN; " + slurm("sbatch") + " --wait -o inner.out inner.sh";

    assertThat(outputAs(ANN, "cd nested && mosrun -r beta --files $PWD sh -c '" + script + "'"))
        .startsWith("fuse");
    assertThat(outputAs(ANN, "cat nested/inner.out; stat -c %U nested/inner.out").lines())
        .containsExactly(ANN, "alpha", ANN);
  }

  private static String slurm(String command) {
    return mosey.binDirectory().resolveSibling("share/slurm/bin") + "/" + command;
  }

  @Test
  void deliversFilesToPrivateFuseMount() {
    Prerequisites.assumeInstalled("bindfs");
    // The capabilities replace fusermount, which needs a /dev/fuse that all users can open.
    String capabilities = "+sys_admin,+dac_override";
    mosey
        .run(
            "setpriv",
            "--reuid",
            ANN,
            "--regid",
            ANN,
            "--init-groups",
            "--inh-caps",
            capabilities,
            "--ambient-caps",
            capabilities,
            "sh",
            "-c",
            "cd $0 && mkdir back mnt && bindfs --no-allow-other back mnt",
            home(ANN).toString())
        .ok();
    try {
      outputAs(
          ANN,
          "cd mnt && mosq submit --on alpha --wait --stdout out --out made -- sh -c 'echo 1; echo 2"
              + " >made'");
      for (String mode : List.of("truncate", "append")) {
        outputAs(
            ANN,
            "cd mnt && "
                + slurm("sbatch")
                + " -W -w alpha -o log --open-mode="
                + mode
                + " --wrap 'cat out'");
      }
      assertThat(outputAs(ANN, "cd back && cat out made log")).isEqualTo("1\n2\n1\n1\n");
    } finally {
      mosey.run("umount", "--lazy", home(ANN) + "/mnt");
    }
  }

  /** Runs last, because it kills beta. */
  @Test
  @Order(Integer.MAX_VALUE)
  void onlyOwnerControlsTasksWhileTheirHomeIsUnreachable() {
    String submit = "MOSEY_LOGIN=" + mosey.folder().resolve("other") + " mosq submit --on alpha ";
    String program = " -- sh -c 'echo secret; exec sleep 1000'";
    String single = outputAs(ANN, submit + program).strip();
    mosey.await("the output", () -> outputAs(ANN, "mosq logs " + single), "secret\n"::equals);
    String number = mosey.json("mosq", "show", single).path("number").asText();
    String array = outputAs(ANN, submit + "--array 1-9%1" + program).strip();
    mosey.await("the array", () -> state(array + ".1"), "running"::equals);

    mosey.daemon("beta").destroyForcibly();
    mosey.await(
        "the outage",
        () -> runAs(ANN, "mosps").err(),
        notes -> notes.contains("beta is unreachable"));

    assertThat(outputAs(ANN, "mosps -o quiet").lines()).contains(single, array + ".1");
    assertThat(outputAs(BOB, "mosq listall; mosq show " + single))
        .contains(array)
        .doesNotContain("secret");
    assertThat(outputAs(ANN, slurm("squeue") + " -h -o %T -j " + number)).isEqualTo("RUNNING\n");
    assertThat(outputAs(ANN, "mosq why " + single)).contains("beta is unreachable");
    assertThat(outputAs(ANN, "mosq logs " + single)).isEqualTo("secret\n");
    for (String command : List.of("logs ID", "cancel ID", "exec ID -- true")) {
      assertThat(runAs(BOB, "mosq " + command.replace("ID", single)).err())
          .contains("belongs to " + ANN);
    }
    assertThat(runAs(ANN, "mosq show " + array + ".2").err()).contains("unreachable");
    assertThat(runAs(ANN, "MOSEY_TIMEOUT=1000 migrate " + single + " freeze").err())
        .contains("unreachable");

    CommandResult partial = runAs(ANN, "mosq cancel " + array);
    assertThat(partial.err()).contains("cancelled 1 task", "pending");
    assertThat(partial.status()).isEqualTo(1);
    assertThat(outputAs(ANN, "mosq exec " + single + " -- id -un")).isEqualTo(ANN + "\n");
    outputAs(ANN, slurm("scancel ") + number);
    mosey.await("the cancellation", () -> state(single), "cancelled"::equals);
  }
}
