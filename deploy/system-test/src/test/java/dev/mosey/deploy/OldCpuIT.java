package dev.mosey.deploy;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.mosey.machines.SeparateMachines;
import dev.mosey.testkit.Prerequisites;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.ResourceLock;

/** Runs the distribution on an emulated CPU without AVX, which the build machine has. */
@ResourceLock(TestMachines.SHARED_MACHINES_LOCK)
class OldCpuIT {
  private static final String EMULATOR = "qemu-x86_64 -cpu Westmere ";
  private static final Pattern JVM =
      Pattern.compile(
          "(\\S+ .*-XX:AOTCache=" + SeparateMachines.DISTRIBUTION + "/.*?) dev[.]mosey[.].*");

  private final TestMachines machines = TestMachines.sharedForFiles();

  @BeforeAll
  static void assumeEmulator() {
    assumeTrue(System.getProperty("os.arch").equals("amd64"), "needs x86-64");
    Prerequisites.assumeInstalled("qemu-x86_64");
  }

  @Test
  void everyJvmStartsFromItsCache() {
    // A task with a mount sees all of these JVMs, because the machines share their processes.
    List<String> commands =
        machines
            .runOn("alpha", "mosrun --move never --system host -r beta ps -eww -o args")
            .ok()
            .out()
            .lines()
            .map(JVM::matcher)
            .filter(Matcher::matches)
            .map(match -> match.group(1))
            .toList();
    for (String cache : List.of("tools.aot", "mosd.aot", "Mount.aot", "FileServer.aot")) {
      assertStartsFromCache(commandWith(cache, commands));
    }
    // A copy helper exits too soon to be listed, and differs from a file server only in these.
    assertStartsFromCache(
        commandWith("FileServer.aot", commands).replace("FileServer.aot", "CopyHelper.aot")
            + " -XX:TieredStopAtLevel=4 -Xmx2g");
  }

  private static String commandWith(String cache, List<String> commands) {
    return commands.stream().filter(line -> line.contains(cache)).findFirst().orElseThrow();
  }

  private void assertStartsFromCache(String command) {
    // With AOTMode=on, the JVM fails instead of ignoring an unusable cache.
    machines.runOn("alpha", EMULATOR + command + " -XX:AOTMode=on -version").ok();
  }
}
