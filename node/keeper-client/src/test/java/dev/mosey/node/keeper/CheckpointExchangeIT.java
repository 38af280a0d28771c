package dev.mosey.node.keeper;

import static dev.mosey.node.keeper.VirtualMachine.INTACT_REGISTERS;
import static dev.mosey.node.keeper.VirtualMachine.SUCCESS;
import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.node.keeper.VirtualMachine.Kernel;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Passes checkpoints both ways, without daemons, between an AMD CPU under Linux 6.12 with Mosey's
 * AppArmor profile, and an Intel CPU with more registers under Linux 6.1 without the profile.
 */
@Tag("long")
@Timeout(1200)
class CheckpointExchangeIT {
  /** A loop around {@code sleep} would now and then be saved in its loader, and be refused. */
  private static final String WAIT = "registers plain >/dev/null";

  /** The programs differ in where they wait, or in their dynamic loader. */
  private static final String[] PROGRAMS = {
    "registers plain",
    "registers handler",
    "registers-host handler",
    "registers-static handler",
    "python3 /tmp/late.py",
    "(" + WAIT + "; echo label $(cat /proc/self/attr/current))"
  };

  /**
   * Loads a library after the migration. Output is written at once, because the programs share it.
   */
  private static final String CREATE_FILES =
      """
      cat >/tmp/late.py <<END
      import os
      os.system("%s")
      import _hashlib
      os.write(1, (_hashlib.openssl_md5(b"abc").hexdigest() + "\\n").encode())
      END
      """
          .formatted(WAIT);

  /** Aligns the stack to 128 bytes instead of 64, which is as correct but unlike any glibc. */
  private static final String CREATE_UNKNOWN_LOADER =
      """
      LC_ALL=C sed 's/\\xe4\\xc0\\x48\\x2b\\x25/\\xe4\\x80\\x48\\x2b\\x25/g' \
      /lib64/ld-linux-x86-64.so.2 >/usr/lib/ld-linux-other
      chmod 755 /usr/lib/ld-linux-other
      """;

  @Test
  void jobsContinueCorrectlyOrAreRefused() throws IOException {
    VirtualMachine.create();
    try (VirtualMachine amd = bootAmd()) {
      amd.run(CREATE_FILES + CREATE_UNKNOWN_LOADER);
      assertThat(amd.save("from-amd", PROGRAMS)).isEqualTo("saved");
      assertThat(amd.save("in-loader", "registers resolver")).isEqualTo("saved");
      assertThat(amd.save("small-stack", "registers small")).isEqualTo("saved");
      assertThat(amd.save("unknown", "/usr/lib/ld-linux-other /share/registers plain"))
          .isEqualTo("saved");
    }
    try (VirtualMachine intel = VirtualMachine.inQemu(Kernel.LINUX_6_1, "Haswell,+pku,+mpx")) {
      assertFinishes(intel, "from-amd", "unconfined");
      assertThat(intel.live("pass from-amd returning")).isEqualTo("saved");
      assertThat(intel.save("from-intel", PROGRAMS)).isEqualTo("saved");

      assertThat(intel.live("restore in-loader"))
          .startsWith("status 125, lost registers was paused in its dynamic loader");
      assertThat(intel.live("restore small-stack"))
          .startsWith("status 125, lost registers has a signal stack");
      assertThat(intel.live("restore unknown"))
          .startsWith("status 125, lost")
          .contains("cannot verify that /usr/lib/ld-linux-other");
      assertThat(intel.save("rotated", "(exec 5>log; ln log log.1; rm log; registers plain)"))
          .endsWith("unable the job has /tmp/log open, which was deleted but has another name");
      assertMigratesDirectly(intel, VirtualMachine.AS_USER, "", "soft-dirty");
      assertMigratesDirectly(intel, "", "aio", "hashes");
    }
    try (VirtualMachine amd = bootAmd()) {
      assertFinishes(amd, "returning", "mosey (unconfined)");
      assertFinishes(amd, "from-intel", "mosey (unconfined)");
      for (String image : List.of("in-loader", "small-stack", "unknown")) {
        assertThat(amd.live("restore " + image).lines()).containsExactly(INTACT_REGISTERS, SUCCESS);
      }
      assertMigratesDirectly(amd, VirtualMachine.AS_USER, "", "pagemap-scan");
      assertKeepsConfinedPrograms(amd);
      assertResumesUnderAnotherAccount(amd);
    }
  }

  private static void assertMigratesDirectly(
      VirtualMachine machine, String prefix, String option, String tracker) throws IOException {
    String script =
        """
        mkdir -m 777 /tmp/%1$s; cd /tmp/%1$s
        %2$s python3 /share/direct.py /share 2 restless-memory 16 %3$s
        """
            .formatted(tracker, prefix, option);
    assertThat(machine.run(script).lines()).containsExactly(tracker, "every word is correct");
  }

  private static void assertResumesUnderAnotherAccount(VirtualMachine machine) throws IOException {
    assertThat(machine.save("ids", "(" + WAIT + "; id -u; id -g)")).isEqualTo("saved");
    String output =
        machine.run(
            "chown -R 999:998 /tmp/*; setpriv --reuid 999 --regid 998 --clear-groups live restore"
                + " ids");
    assertThat(output.lines()).containsExactly("1000", "1000", SUCCESS);
  }

  private static VirtualMachine bootAmd() throws IOException {
    VirtualMachine machine = VirtualMachine.inQemu(Kernel.LINUX_6_12, "EPYC");
    machine.run("apparmor_parser --add /share/profile");
    return machine;
  }

  private static void assertFinishes(VirtualMachine machine, String image, String label)
      throws IOException {
    assertThat(machine.live("restore " + image).lines())
        .as(image)
        .containsExactlyInAnyOrder(
            INTACT_REGISTERS,
            INTACT_REGISTERS,
            INTACT_REGISTERS,
            INTACT_REGISTERS,
            "900150983cd24fb0d6963f7d28e17f72",
            "label " + label,
            SUCCESS);
  }

  /** The input exceeds the pipe's capacity, so the reader has started before the checkpoint. */
  private static void assertKeepsConfinedPrograms(VirtualMachine machine) throws IOException {
    String feed = "(head -c 200000 /dev/zero; " + WAIT + "; true) | ";
    assertThat(machine.save("landlock", feed + "xz -0 >/dev/null"))
        .startsWith("unable the job is running xz, which has restricted itself with Landlock");
    machine.run(
        "cp /usr/bin/cat /usr/bin/strict; echo 'profile strict /usr/bin/strict { file, signal,"
            + " ptrace, }' | apparmor_parser --add");
    assertThat(machine.save("confined", feed + "strict >/dev/null"))
        .startsWith("unable the job is running strict under the security label strict (enforce)");
  }
}
