package dev.mosey.tools.add;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.key.InvitationLine;
import dev.mosey.protocol.key.KeyDirectory;
import dev.mosey.protocol.key.KeyMaterial;
import dev.mosey.protocol.option.Help;
import dev.mosey.tools.CliRunner.CliResult;
import dev.mosey.tools.TestKeys;
import dev.mosey.tools.ToolTestBase;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.ResourceLock;
import org.junit.jupiter.api.parallel.Resources;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests {@code moskey add} with a fake ssh. Each remote machine is a home directory whose {@code
 * bin} holds stubs that report the machine's properties. The remote script runs for real.
 */
@ResourceLock(Resources.SYSTEM_PROPERTIES)
class AddCommandTest extends ToolTestBase {
  private static final String MOSKEY =
      """
      #!/bin/sh
      case $1 in
        --version) echo "moskey of Mosey %s" ;;
        show) cat "$HOME/key" 2>/dev/null ;;
        join)
          read -r line
          echo "$line" >"$HOME/invitation"
          echo "$@" >"$HOME/words"
          cat "$HOME/answer" 2>/dev/null || echo '{"items":[{"name":"pc","state":"up"}]}'
          ;;
      esac
      """;

  private static final KeyMaterial KEY = TestKeys.material();

  @BeforeEach
  void install() throws IOException {
    writeScript("programs/ssh", fakeSshScript(directory));
    writeScript(
        "mosey/bin/moskey",
        MOSKEY.replace("%s", String.valueOf(Help.class.getPackage().getImplementationVersion())));
    writeScript(
        "mosey/bin/mosixd", "#!/bin/sh\n[ $1 != status ] || cat \"$HOME/nodes\" 2>/dev/null\n");
    writeScript("mosey/bin/mos_checkconf", "#!/bin/sh\n! cat \"$HOME/invalid\" 2>/dev/null\n");
    writeScript("mosey/bin/features", "#!/bin/sh\n");
    writeScript("mosey/lib/java/bin/java", "#!/bin/sh\n");
    Files.createDirectories(directory.resolve("mosey/lib/cache"));
    writeScript("mosey/bin/launch", "#!/bin/sh\n");
    System.setProperty("mosey.home", directory.resolve("mosey").toString());
    new KeyDirectory(directory.resolve(".config/mosey")).write(KEY);
    cli.withEnv("PATH", directory.resolve("programs").toString());
    node.on("GET /doctor", "{\"items\":[]}");
    node.on(
        "GET /nodes?limit=500",
        """
        {"items":[{"name":"alpha","state":"up","address":"pekko://mosey@10.0.0.5:17355"},
        {"name":"pc7","state":"up","address":"pekko://mosey@10.0.0.7:17355"}]}
        """);
  }

  @AfterEach
  void clearHomeProperty() {
    System.clearProperty("mosey.home");
  }

  private void writeScript(String name, String text) throws IOException {
    Path file = directory.resolve(name);
    Files.createDirectories(file.getParent());
    Files.writeString(file, text);
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwxr-xr-x"));
  }

  private String readFile(String file) throws IOException {
    return Files.readString(directory.resolve(file)).strip();
  }

  private void createMachine(String host) throws IOException {
    // These stand-ins also keep the tests away from this machine's services.
    writeScript(host + "/bin/loginctl", "#!/bin/sh\n[ ! -e no-linger ]\n");
    writeScript(
        host + "/bin/systemctl", "#!/bin/sh\necho \"$@\" >>systemctl; [ \"$3\" != is-enabled ]\n");
    writeScript(host + "/bin/pidof", "#!/bin/sh\n[ -e crontab ]\n");
    writeScript(
        host + "/bin/crontab",
        "#!/bin/sh\nif [ $1 = -l ]; then cat crontab; else cat >crontab; fi\n");
    writeScript(
        host + "/bin/getconf",
        "#!/bin/sh\n[ $1 = _NPROCESSORS_ONLN ] && echo 8 || echo glibc 2.36\n");
    writeScript(
        host + "/bin/sed",
        "#!/bin/sh\ncase $* in *MemTotal*) echo 32768000 ;; *) exec /bin/sed \"$@\" ;; esac\n");
  }

  @Test
  void noexecHomeIsNamedAndAnotherDirectoryCanBeChosen() throws IOException {
    createMachine("pc1");
    writeScript(
        "pc1/bin/findmnt",
        "#!/bin/sh\ncase $* in *.local*) echo rw,noexec ;; *) echo rw ;; esac\n");
    assertThat(cli.run("moskey add ann@pc1").out()).contains("mounted noexec", "--install-dir");

    assertThat(
            cli.run("moskey add --install-dir " + directory.resolve("apps") + " ann@pc1").status())
        .isZero();
    assertThat(directory.resolve("pc1/.local/lib/mosey").toRealPath().getParent())
        .isEqualTo(directory.resolve("apps/mosey"));
  }

  @Test
  void machineOfAnotherPlatformGetsItsArchive() throws Exception {
    String foreign = System.getProperty("os.arch").equals("amd64") ? "aarch64" : "x86_64";
    createMachine("pc1");
    writeScript(
        "pc1/bin/uname", "#!/bin/sh\n[ $1 = -m ] && echo " + foreign + " || exec /bin/uname $1\n");
    assertThat(cli.run("moskey add ann@pc1").out()).contains("failed", "--archive");

    byte[] elfHeader = new byte[20];
    elfHeader[18] = (byte) (foreign.equals("aarch64") ? 183 : 62);
    Path keeper =
        Files.createDirectories(directory.resolve("mosey/lib/node/native")).resolve("mosd-keeper");
    Files.write(keeper, elfHeader);
    Files.createFile(directory.resolve("mosey/lib/mosey-protocol-9.1.jar"));
    assertThat(
            new ProcessBuilder("tar", "-cf", "other.tar", "mosey")
                .directory(directory.toFile())
                .start()
                .waitFor())
        .isZero();
    Files.delete(keeper);

    assertThat(
            cli.run("moskey add --archive " + directory.resolve("other.tar") + " ann@pc1").status())
        .isZero();
    assertThat(directory.resolve("pc1/.local/lib/mosey/lib/node/native/mosd-keeper"))
        .hasBinaryContent(elfHeader);
  }

  @Test
  void reportsNewNodeThatCannotMountOrStayAwake() throws IOException {
    createMachine("pc1");
    node.on(
        "GET /doctor",
        """
        {"items":[{"check":"awake","severity":"warning","nodes":["pc"],"message":"M1","fix":"F1"},
         {"check":"fuse","severity":"warning","nodes":["alpha"],"message":"M2","fix":"F2"}]}
        """);
    cli.run("moskey add ann@pc1"); // consumes the default response
    createMachine("pc2");
    assertThat(cli.run("moskey add ann@pc2").err()).contains("pc: M1; F1").doesNotContain("M2");
  }

  @ParameterizedTest
  @ValueSource(strings = {"/bin/sh", "/bin/bash", "/usr/bin/fish", "/usr/bin/zsh"})
  void installsAndJoinsWithAnyLoginShell(String shell) throws IOException {
    createMachine("pc1");
    cli.withEnv("SHELL", Files.exists(Path.of(shell)) ? shell : "/bin/sh");
    assertThat(cli.run("moskey add ann@pc1"))
        .isEqualTo(
            new CliResult(
                0,
                "pc1  joined: 8 cores, 31 GB\n",
                "moskey: unless you already have, run 'tune --set move=live' to let jobs"
                    + " migrate\n"));
    assertThat(InvitationLine.parse(readFile("pc1/invitation")))
        .isEqualTo(new InvitationLine(KEY, List.of("10.0.0.5:17355", "10.0.0.7:17355")));
    assertThat(readFile("asked"))
        .contains(" BatchMode=yes ", " -l ann -- pc1 ")
        .doesNotContain("mosey1-");
    assertThat(directory.resolve("pc1/.local/lib/mosey").toRealPath().getParent())
        .isEqualTo(directory.resolve("pc1/.local/share/mosey"));
    assertThat(readFile("pc1/.local/bin/moskey")).startsWith("#!/bin/sh");
    assertThat(directory.resolve("pc1/.local/share/mosey"))
        .isDirectoryNotContaining("glob:**.new*");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "nobody | cannot resolve the host name; check the spelling",
        "off | cannot connect to ssh port 22: No route to host; check that the machine is on and"
            + " that its firewall allows the port",
        "silent | cannot connect to ssh port 22: Connection timed out; check that the machine is on"
            + " and that its firewall allows the port",
        "closed | cannot connect to ssh port 22: Connection refused; install or start"
            + " openssh-server on that machine",
        "strange | the ssh host key is not in your known_hosts; run 'ssh ann@strange' to verify and"
            + " accept the key",
        "refusing | ssh needs a password but has no terminal to prompt on; run the command on a"
            + " terminal, or install your key with 'ssh-copy-id ann@refusing'",
        "locked | cannot log in: This account is currently not available.; check that 'ssh"
            + " ann@locked' works",
      })
  void reportsSshFailureAndAddsOtherMachines(String host, String reason) throws IOException {
    createMachine("pc1");
    CliResult result = cli.run("moskey add ann@" + host + " pc1");
    assertThat(result.status()).isEqualTo(1);
    assertThat(result.out().lines().map(line -> line.replaceFirst(" +", " ")))
        .containsExactlyInAnyOrder(host + " failed: " + reason, "pc1 joined: 8 cores, 31 GB");
  }

  @Test
  void changedHostKeyDoesNotTriggerPasswordRetry() throws IOException {
    assertThat(cli.onTerminal().run("moskey add changed").out())
        .startsWith("changed  failed: the ssh host key has changed; ")
        .contains("ssh-keygen -f '/home/ann/.ssh/known_hosts' -R 'changed'");
    assertThat(readFile("asked").lines()).hasSize(1);
  }

  @Test
  void allowsPasswordPromptOnTerminal() throws IOException {
    createMachine("asking");
    assertThat(cli.run("moskey add asking").out()).contains("failed: ssh needs a password");
    assertThat(cli.onTerminal().run("moskey add asking").out()).contains("joined: 8 cores");
    assertThat(cli.run("moskey add refusing").out())
        .contains("failed: ssh authentication failed; check that 'ssh refusing' works");
    assertThat(readFile("asked").lines().toList().getLast()).contains(" BatchMode=no ");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "uname | case $1 in -s) echo Linux ;; *) echo aarch64 ;; esac | cannot copy Mosey: the"
            + " local build is for Linux x86_64, not Linux aarch64; run deploy/package",
        "getconf | exit 1 | Mosey requires glibc, but the machine has a different C library",
        "getconf | echo glibc 2.12 | Mosey requires glibc 2.17 or later, but the machine has 2.12",
        "grep | exit 1 | Mosey requires libstdc++ from GCC 6 or later",
        "df | echo /dev/sda1 9000000 8900000 102400 99% / | not enough disk space: the home"
            + " directory has 100 MB free, but Mosey needs 200 MB; free up space on that machine",
        "tar | echo 'tar: a: Cannot write: No space left on device' >&2; exit 2 | cannot copy"
            + " Mosey: tar: a: Cannot write: No space left on device",
      })
  void failedInstallLeavesNoFiles(String program, String scriptBody, String reason)
      throws IOException {
    createMachine("pc1");
    writeScript("pc1/bin/" + program, "#!/bin/sh\n" + scriptBody + "\n");
    CliResult result = cli.run("moskey add pc1");
    assertThat(result.out()).startsWith("pc1  failed: " + reason);
    assertThat(directory.resolve("pc1/invitation")).doesNotExist();
    Path installDirectory = directory.resolve("pc1/.local/share/mosey");
    assertThat(!Files.exists(installDirectory) || installDirectory.toFile().list().length == 0)
        .isTrue();
  }

  @Test
  void completesPartialAddAndSkipsExistingNode() throws IOException {
    createMachine("pc7");
    cli.run("moskey add pc7");
    Files.writeString(directory.resolve("pc7/key"), KEY.fingerprint());
    Files.delete(directory.resolve("pc7/invitation"));
    Files.writeString(
        directory.resolve("pc7/nodes"), "{\"items\":[{\"name\":\"pc7\",\"state\":\"down\"}]}");
    // Mosey is already installed, so tar must not run again.
    writeScript("pc7/bin/tar", "#!/bin/sh\nexit 1\n");
    assertThat(cli.run("moskey add pc7 --dry-run").out()).startsWith("pc7  can join: 8 cores");
    assertThat(directory.resolve("pc7/invitation")).doesNotExist();
    assertThat(cli.run("moskey add pc7").out()).startsWith("pc7  joined: 8 cores");
    assertThat(readFile("pc7/words")).isEqualTo("join -o json --patience 60.0s --name pc7");

    Files.writeString(
        directory.resolve("pc7/nodes"), "{\"items\":[{\"name\":\"pc7\",\"state\":\"up\"}]}");
    Files.delete(directory.resolve("pc7/invitation"));
    assertThat(cli.run("moskey add pc7"))
        .isEqualTo(new CliResult(0, "pc7  already a node: 8 cores, 31 GB\n", ""));
    assertThat(directory.resolve("pc7/invitation")).doesNotExist();
  }

  @Test
  void passesDataDirectoryAndLinksShortCommands() throws IOException {
    createMachine("pc1");
    assertThat(cli.run("moskey add pc1 --data /scratch/ann").status()).isZero();
    assertThat(readFile("pc1/words")).endsWith(" --data /scratch/ann");
    assertThat(directory.resolve("pc1/.local/bin/features")).isExecutable();
  }

  private void createMember(String host) throws IOException {
    createMachine(host);
    cli.run("moskey add " + host);
    Files.writeString(directory.resolve(host + "/key"), KEY.fingerprint());
    Files.writeString(
        directory.resolve(host + "/nodes"),
        "{\"items\":[{\"name\":\"" + host + "\",\"state\":\"up\"}]}");
  }

  @Test
  void upgradeStopsAtFirstFailureAndResumes() throws IOException {
    createMember("alpha");
    createMember("pc7");
    writeScript("mosey/lib/mosey-tools.jar", "new tools");
    writeScript("mosey/lib/node/native/mosd-keeper", "new keeper");
    Files.writeString(directory.resolve("alpha/invalid"), "no such setting");
    assertThat(cli.run("moskey upgrade"))
        .isEqualTo(
            new CliResult(
                1,
                """
                alpha  failed: the new version rejects the node's settings: no such setting
                pc7  skipped: an earlier machine failed
                """,
                ""));
    assertThat(directory.resolve("alpha/.local/lib/mosey/lib/mosey-tools.jar")).doesNotExist();

    Files.delete(directory.resolve("alpha/invalid"));
    assertThat(cli.run("moskey upgrade -n pc7").out()).startsWith("pc7  would be upgraded");
    assertThat(cli.run("moskey upgrade alpha").status()).isZero();
    assertThat(cli.run("moskey upgrade").out()).startsWith("alpha  up to date\npc7  upgraded to ");
    assertThat(readFile("pc7/.local/lib/mosey/lib/mosey-tools.jar")).isEqualTo("new tools");
  }

  @Test
  void upgradeAndRemoveRejectMachineOfAnotherCluster() throws IOException {
    createMember("pc7");
    Files.writeString(directory.resolve("pc7/key"), "another");
    for (String command : List.of("moskey upgrade pc7", "moskey remove --force pc7")) {
      assertThat(cli.run(command).out()).startsWith("pc7  failed: found no node of this cluster");
    }
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "{\"id\":\"pc7.1\"} | returned | jobs submitted on pc7 are unfinished: pc7.1",
        "'' | pending | results on pc7 have not returned: pc7.2",
        "'' | blocked | results on pc7 have not returned: pc7.2",
        "'' | returned | pc7 is still running 1 task"
      })
  void removeRefusesToLoseWork(String jobs, String results, String reason) throws IOException {
    createMember("pc7");
    node.on("GET /status", "{\"node\":\"alpha\"}");
    node.on("GET /jobs?scope=cluster&home=pc7&limit=5", "{\"items\":[" + jobs + "]}");
    node.on(
        "GET /history?scope=cluster&home=pc7&limit=500",
        "{\"items\":[{\"id\":\"pc7.2\",\"options\":{\"results\":\"" + results + "\"}}]}");
    node.on(
        "POST /nodes/pc7/drain",
        "{\"message\":\"pc7 is still running 1 task\",\"left\":[\"alpha.1\"]}");
    assertThat(cli.run("moskey remove pc7").out()).startsWith("pc7  failed: " + reason);
    assertThat(directory.resolve("pc7/.local/bin/moskey")).exists();
  }

  @Test
  void removeNeedsForceForUnreachableNode() throws IOException {
    createMember("pc1");
    node.on("GET /status", "{\"node\":\"alpha\"}");
    assertThat(cli.run("moskey remove pc1").out()).contains("cannot check for unfinished jobs");
    assertThat(cli.run("moskey remove --force pc1").out()).startsWith("pc1  removed; ");
    assertThat(directory.resolve("pc1/.local/bin")).isEmptyDirectory();
    assertThat(directory.resolve("pc1/.local/share/mosey")).isEmptyDirectory();
  }

  @Test
  void startsNodeAtBootUnlessToldNotTo() throws IOException {
    createMachine("pc1");
    Path units = directory.resolve("pc1/.config/systemd/user");
    assertThat(cli.run("moskey add --no-autostart pc1").status()).isZero();
    assertThat(units).doesNotExist();
    assertThat(cli.run("moskey add pc1").err()).doesNotContain("reboot");
    assertThat(units).isDirectoryContaining("glob:**/mosixd-*.service");
    assertThat(readFile("pc1/systemctl")).contains("--user enable mosixd-");
  }

  @Test
  void namesObstacleToStartAtBootOrUsesCronUntilRemoval() throws IOException {
    createMember("pc1");
    writeScript("pc1/nodes", "{\"items\":[{\"name\":\"pc7\",\"state\":\"up\"}]}");
    writeScript("pc1/no-linger", "");
    assertThat(cli.run("moskey add pc1").err())
        .contains("pc1 will not rejoin after a reboot: ", "sudo loginctl enable-linger ");

    writeScript("pc1/crontab", "* * * * * backup\n");
    cli.run("moskey add pc1");
    assertThat(cli.run("moskey add pc1").err()).isEmpty();
    assertThat(readFile("pc1/crontab")).startsWith("* * * * * backup\n@reboot ").hasLineCount(2);

    writeScript("scratch/pc1-snapshots-1/content/file", "");
    writeScript("pc1/.config/mosey/run/old.snapshots", directory + "/scratch/pc1-snapshots-1");
    node.on("GET /status", "{\"node\":\"alpha\"}");
    writeScript("pc1/nodes", "{\"items\":[{\"name\":\"old\",\"state\":\"down\"}]}");
    assertThat(cli.run("moskey remove --force pc1").status()).isZero();
    assertThat(readFile("pc1/crontab")).isEqualTo("* * * * * backup");
    assertThat(directory.resolve("scratch")).isEmptyDirectory();
    assertThat(directory.resolve("pc1/.config/systemd/user")).isEmptyDirectory();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void forgetsNodeOfFailedAdditionUnlessItRuns(boolean isRunning) throws IOException {
    createMachine("pc1");
    writeScript("pc1/answer", "{\"error\":{\"message\":\"no response\"}}");
    writeScript("pc1/nodes", isRunning ? "{\"items\":[{\"name\":\"pc1\",\"pid\":1}]}" : "");
    node.on(
        "GET /nodes?limit=500",
        """
        {"items":[{"name":"alpha","state":"up","address":"10.0.0.5:17355"},
        {"name":"other","state":"away","address":"10.0.0.9:17355"},
        {"name":"pc1","state":"away","address":"192.0.2.2:17355"}]}
        """);
    node.on("POST /nodes/pc1/forget", "{}");
    assertThat(cli.run("moskey add pc1").status()).isEqualTo(1);
    assertThat(node.requestLines())
        .filteredOn(line -> line.endsWith("/forget"))
        .isEqualTo(isRunning ? List.of() : List.of("POST /nodes/pc1/forget"));
  }

  @Test
  void reportsRemoteError() throws IOException {
    createMachine("pc1");
    Files.writeString(
        directory.resolve("pc1/answer"),
        "{\"error\":{\"message\":\"pc1 could not join: port 17355\",\"hint\":\"open it\"}}");
    assertThat(cli.run("moskey add pc1").out())
        .isEqualTo("pc1  failed: remote error: pc1 could not join: port 17355; open it\n");
  }

  /** The file has a BOM, CRLF line endings, comments and a duplicate. */
  @Test
  void readsMachinesFromFile() throws IOException {
    createMachine("pc1");
    Files.writeString(
        directory.resolve("lab.txt"), "\ufeff# the lab\r\nann@nobody, pc1\r\n\r\npc1  # again\r\n");
    CliResult result = cli.run("moskey add --file lab.txt -o json");
    assertThat(result.out()).contains("\"machine\":\"ann@nobody\",\"state\":\"failed\"");
    assertThat(readFile("asked").lines()).hasSize(2);
  }

  /** A destination must never be interpreted as an ssh option or as shell code. */
  @ParameterizedTest
  @ValueSource(
      strings = {
        "-oProxyCommand=x",
        "ann@-oProxyCommand=x",
        "-l@pc1",
        "$(id)@pc1",
        "pc1|id",
        "a'b",
        "@pc1",
        "pc1:x"
      })
  void rejectsInvalidDestinationBeforeConnecting(String name) throws IOException {
    Files.writeString(directory.resolve("lab.txt"), name + "\n");
    CliResult result = cli.run("moskey add --file lab.txt");
    assertThat(result.status()).isEqualTo(2);
    assertThat(result.err())
        .startsWith("moskey: lab.txt:1: invalid ssh destination '")
        .contains("'\nhint: ");
    assertThat(directory.resolve("asked")).doesNotExist();
    assertThat(node.requests()).isEmpty();
  }

  private static String fakeSshScript(Path directory) {
    return """
    #!/bin/bash
    echo "$@" >> %1$s/asked
    silent=
    while [ "$1" != -- ]; do [ "$1" != BatchMode=yes ] || silent=1; shift; done
    host=$2
    at="ssh: connect to host $host port 22:"
    no() { printf '%%s\\n' "$@" >&2; exit 255; }
    case $host in
      nobody) no "ssh: Could not resolve hostname $host: Name or service not known" ;;
      off) no "$at No route to host" ;;
      closed) no "$at Connection refused" ;;
      silent) no "$at Connection timed out" ;;
      strange) no "Host key verification failed." ;;
      changed) no '@ WARNING: REMOTE HOST IDENTIFICATION HAS CHANGED! @' \
        '  ssh-keygen -f "/home/ann/.ssh/known_hosts" -R "changed"' \
        'Host key verification failed.' ;;
      locked) echo 'This account is currently not available.'; exit 1 ;;
      refusing) no 'Permission denied, please try again.' \
        'ann@refusing: Permission denied (publickey,password).' ;;
      asking) [ -z "$silent" ] || no 'ann@asking: Permission denied (publickey,password).' ;;
    esac
    cd %1$s/$host || exit 1
    printf 'Welcome! Today is a good day.'
    unset XDG_DATA_HOME XDG_CONFIG_HOME XDG_STATE_HOME
    export HOME=$PWD PATH=$PWD/bin:/usr/bin:/bin SSH_CONNECTION='192.0.2.1 5 192.0.2.2 22'
    exec ${SHELL:-sh} -c "$3"
    """
        .formatted(directory);
  }

  @Test
  void reportsCopyOnTerminal() throws IOException {
    createMachine("pc1");
    assertThat(cli.onTerminal().run("moskey add pc1").err())
        .containsSubsequence("pc1: copying Mosey (", "pc1: copied 100%");
    createMember("pc7");
    writeScript("mosey/lib/mosey-tools.jar", "new tools");
    assertThat(cli.run("moskey upgrade pc7").err()).contains("pc7: copied 100%");
    createMachine("pc2");
    assertThat(cli.run("moskey add pc2 -o quiet").err()).isEmpty();
  }
}
