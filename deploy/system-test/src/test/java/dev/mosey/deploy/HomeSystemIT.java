package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.machines.Machine;
import dev.mosey.machines.SmallSystem;
import dev.mosey.machines.Testbed;
import dev.mosey.testkit.Prerequisites;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs jobs on two small systems with different programs, time zones, GPU drivers and C library
 * versions.
 */
class HomeSystemIT {
  private static final String DRIVER =
      """
      echo "char v[] = \\"driver-$v\\";" |
        gcc -shared -x c - -Wl,-soname,libcuda.so.1 -o usr/lib/libcuda.so.1
      ldconfig -r .
      printf '#!/bin/sh\\necho tool-%s\\n' $v >usr/bin/tool; chmod 755 usr/bin/tool
      """;

  private static final String OLDER_GLIBC =
      """
      sed -i 's/release version 2[.]../release version 2.17/' usr/lib/*/libc.so.6
      printf '#!/bin/sh\\necho glibc 2.17\\n' >usr/bin/getconf
      """;

  private static final String OPTIX = "install -D -m 644 etc/hosts usr/share/nvidia/nvoptix.bin";

  @TempDir static Path systems;
  private static Testbed lab;

  @BeforeAll
  static void start() throws IOException {
    Prerequisites.assumeCanMount();
    Path alpha =
        SmallSystem.create(
            systems.resolve("alpha"),
            "v=alpha;"
                + DRIVER
                + """
                cp /usr/share/zoneinfo/Asia/Tokyo etc/localtime
                echo 192.0.2.7 licenses >>etc/hosts
                mkdir -m 777 opt/data; echo mine >opt/own
                install -m 4755 usr/bin/id usr/bin/admin; cp usr/bin/true usr/bin/rsync
                # As on Fedora: a relative include, and libraries where Debian does not look.
                mkdir -p usr/lib64 etc/ld.so.conf.d
                echo 'include ld.so.conf.d/*.conf' >etc/ld.so.conf
                gcc -shared -x c /dev/null -Wl,-soname,libfedora.so.1 -o usr/lib64/libfedora.so.1
                ldconfig -r . /usr/lib64
                """);
    Path beta =
        SmallSystem.create(systems.resolve("beta"), "v=beta;" + DRIVER + OLDER_GLIBC + OPTIX);
    lab =
        new Testbed(
            Installation.DISTRIBUTION,
            List.of(
                Machine.named("alpha").withSystem(alpha), Machine.named("beta").withSystem(beta)));
    lab.start();
    // As with another login name, beta's key is not where a job's HOME suggests.
    lab.shell("beta")
        .run("sh", "-ec", "mosixd stop; mv .config/mosey keys; MOSEY_KEY_DIR=~/keys mosixd start");
  }

  @AfterAll
  static void stop() {
    if (lab != null) {
      lab.close();
    }
  }

  private static String run(String script) {
    return lab.shell("alpha")
        .run("timeout", "120", "bash", "-ec", "export MOSEY_SYSTEM=home; " + script);
  }

  private static void install(String version) throws IOException {
    Files.setAttribute(
        Files.writeString(systems.resolve("alpha/opt/version"), version + "\n"), "unix:mode", 0644);
  }

  @Test
  void hostSoftwareIsReportedOnceAndKeepsTheTimeZone() {
    assertThat(run("cd /; mosq submit --system host --wait --on beta -a 1-3 tool 2>&1"))
        .containsOnlyOnce("/usr/bin/tool")
        .contains("--system home");
    assertThat(run("mosq show last")).contains("different on beta");
    assertThat(run("cd /; mosq submit --system host --follow --on beta -- date -d @0 +%H:%M 2>&1"))
        .contains("09:00")
        .doesNotContain("different");
  }

  @Test
  void taskSeesHomesSoftwareAndHostsIdentityAndDriver() {
    String script =
        "sh -c 'tool; cat /opt/own; date -d @0 +%H; grep -o pc-.* /etc/hosts; grep -aoh"
            + " driver-[a-z]* $(/sbin/ldconfig -p | grep -o /.*libcuda.*); test ! -w"
            + " /usr/bin/tool'";
    for (String directory : List.of("~", "/tmp")) {
      assertThat(run("cd " + directory + "; mosrun -r beta " + script))
          .isEqualTo("tool-alpha\nmine\n09\npc-beta\ndriver-beta\n");
    }
  }

  @Test
  void hostsDriverJoinsTheLibrariesOfAnotherDistribution() {
    assertThat(run("mosrun -r beta sh -c '/sbin/ldconfig -p; ls /usr/share/nvidia'"))
        .contains("/usr/lib64/libfedora.so.1", "-linux-gnu/libcuda.so.1", "nvoptix.bin");
  }

  @Test
  void taskSharesTheHomesFontCache() {
    run("cd; mkdir -p .cache/matplotlib; echo fonts >.cache/matplotlib/list");
    assertThat(run("cd; mosrun -r beta cat .cache/matplotlib/list")).isEqualTo("fonts\n");
  }

  @Test
  void taskKnowsTheHomesHostNames() {
    assertThat(run("mosrun -r beta grep licenses /etc/hosts")).isEqualTo("192.0.2.7 licenses\n");
  }

  @Test
  void warnsOfPrivateProgramOnPath() {
    String submit = "PATH=/opt/data:$PATH mosrun -r alpha true 2>&1";
    assertThat(run("install -m 750 /usr/bin/tool /opt/data; " + submit)).contains("/opt/data/tool");
    assertThat(run("chmod a+rx /opt/data/tool; " + submit)).isEmpty();
  }

  @Test
  void warnsOfSshOnlyIfTheJobMayLackTheKeys() {
    run("mkdir .ssh; echo 'exit; rsync result server:' >upload");
    assertThat(run("mosq submit --wait sh upload 2>&1")).contains("rsync", "--files ~/.ssh");
    assertThat(run("mosq submit --wait --files ~/.ssh sh upload 2>&1")).doesNotContain("rsync");
    assertThat(run("mosrun -r alpha sh upload 2>&1")).isEmpty();
  }

  @Test
  void exportInsideSnapshotIsWritable() {
    assertThat(run("mosrun -r beta --files /opt/data cp /opt/own /opt/data; cat /opt/data/own"))
        .isEqualTo("mine\n");
  }

  @Test
  void setuidProgramStaysAtHomeAndWorksThere() {
    try {
      assertThat(
              run("tune --set move=live; mosq submit --wait -a 1-20 -- timeout 60 admin -u 2>&1"))
          .contains("is setuid");
      assertThat(run("mosq logs last")).isEqualTo("0\n".repeat(20));
    } finally {
      run("tune --set move=never");
    }
  }

  @Test
  void pendingAndFrozenJobsKeepTheirVersionsAcrossUpgradeAndReboot() throws IOException {
    install("old");
    run(
        """
        install -m 644 /opt/own /opt/data/denied
        mosrun -r beta true
        mosq submit --name array --hold -a 1-8 cat /opt/version
        mosq submit --name live --move transparent --on alpha -- sh -c \\
          'echo start; touch up; until [ -e end ]; do sleep 0.1; done; cat /opt/version; hostname'
        until [ -e up ]; do sleep 0.1; done
        migrate live freeze
        """);
    install("new");
    assertThat(run("mosrun -r beta cat /opt/version")).isEqualTo("new\n");
    String list = "ls .local/state/mosey/*/snapshots-1/*/root/opt/data/denied";
    lab.names().forEach(name -> lab.shell(name).run("sh", "-c", list));
    run("mosctl systems --clear; chmod 604 /opt/data/denied");
    lab.kill("alpha");
    run("mosixd start");
    // Like an upgrade, the restart withdraws the file from all copies.
    String awaitWithdrawal = "while " + list + "; do sleep 0.2; done";
    lab.names().forEach(name -> lab.shell(name).run("timeout", "60", "sh", "-c", awaitWithdrawal));
    run(
        """
        mosrun -r beta true
        migrate live continue; migrate live beta; touch end
        mosq release array; mosq wait array live
        """);
    assertThat(run("mosq logs live")).isEqualTo("start\nold\npc-beta\n");
    assertThat(run("mosq logs array")).isEqualTo("old\n".repeat(8));
  }

  @Test
  void clearingWithdrawsPrivateFileFromRunningJob() {
    assertThat(
            run(
                """
                install -m 644 /opt/own /opt/data/leak
                mosq submit -J leak --on beta -- sh -c \\
                  'cat /opt/data/leak >saw; until [ -e gone ]; do sleep 0.1; done; ls /opt/data'
                until [ -s saw ]; do sleep 0.1; done
                chmod 600 /opt/data/leak; mosctl systems --clear; touch gone
                mosq wait leak; mosq show leak
                """))
        .contains("were withdrawn");
    assertThat(run("mosq logs leak")).doesNotContain("leak");
  }

  @Test
  void partnerClusterGetsNoCopy() throws IOException {
    install("licensed");
    try {
      assertThat(
              run(
                  """
                  setcl bio --nodes beta; mosq submit --on beta true
                  until mosq why last | grep 'cannot copy'; do sleep 0.2; done
                  mosctl systems beta; mosq cancel last
                  """))
          .contains("copy-to-partners");
    } finally {
      install("free");
      run("setcl bio --off");
    }
  }

  @Test
  void liveJobPassesItsSnapshotToTheJobsThatItSubmits() {
    assertThat(
            run(
                "mosrun --move transparent -r beta env -u MOSEY_SYSTEM mosq submit --follow --on"
                    + " beta tool"))
        .isEqualTo("tool-alpha\n");
  }

  @Test
  void migratedJobSubmitsThroughItsNewHost() {
    run(
        """
        mosrun -r beta true
        mosq submit -J driver --move transparent --on alpha -- sh -c \\
          'touch driving; until [ -e moved ]; do sleep 0.1; done; mosq submit --follow tool'
        until [ -e driving ]; do sleep 0.1; done
        migrate driver beta; touch moved; mosq wait driver
        """);
    assertThat(run("mosq logs driver")).isEqualTo("tool-alpha\n");
  }

  @Test
  void workingDirectoryInsideSnapshotIsWritable() {
    assertThat(run("cd /opt/data; mosrun -r alpha touch made; ls made")).isEqualTo("made\n");
  }

  @Test
  void onlyACertainCommandKeepsAJobAtHome() {
    String submit =
        "printf '#!/bin/sh\\n%s\\n' >scanned; mosq submit --dry-run --script scanned 2>&1";
    assertThat(run(submit.formatted("cat <<END\nadmin = 1.5\nEND"))).doesNotContain("setuid");
    assertThat(run(submit.formatted("env -u admin tool")))
        .contains("is setuid")
        .doesNotContain("runs only on");
    String others =
        IntStream.range(0, 50).mapToObj(i -> "typo" + i + "; ").collect(Collectors.joining());
    assertThat(run(submit.formatted(others + "admin")))
        .contains("runs only on alpha", "command not found", "'typo0'");
  }

  @Test
  void retryReportsOutdatedSoftwareAndCanUseTheCurrent() throws IOException {
    run("mosq submit --hold -J late cat /opt/late");
    run("mosq submit --wait --on beta -a 1-2 cat /opt/late || [ $? = 1 ]");
    String retry = "mosq retry last --failed %s 2>&1; mosq wait last || echo still fails";
    assertThat(run(retry.formatted(""))).doesNotContain("snapshot");
    Files.setAttribute(
        Files.writeString(systems.resolve("alpha/opt/late"), "installed\n"), "unix:mode", 0644);
    assertThat(run(retry.formatted(""))).contains("--current-software", "still fails");
    assertThat(run(retry.formatted("--current-software")))
        .doesNotContain("snapshot", "still fails");
    assertThat(run("mosq logs last")).contains("installed");
    assertThat(run("mosq update late --current-software; mosq release late; mosq logs -f late"))
        .endsWith("installed\n");
  }
}
