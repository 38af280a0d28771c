package dev.mosey.node.gateway.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.doctor.NodeFacts.SystemDefaults;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SystemSettingsTest {
  @TempDir Path root;

  private SystemDefaults with(String file, String text) throws IOException {
    Files.createDirectories(root.resolve(file).getParent());
    Files.writeString(root.resolve(file), text);
    return new SystemSettings(root).examine("ann", /* isMultiUser= */ true);
  }

  @Test
  void followsPrecedenceOfLogindFiles() throws IOException {
    assertThat(with("etc/systemd/logind.conf", "#RemoveIPC=no").removesIpcAtLogout()).isFalse();
    assertThat(with("run/systemd/seats/seat0", "").removesIpcAtLogout()).isTrue();
    assertThat(new SystemSettings(root).examine("mosey", false).removesIpcAtLogout()).isFalse();
    with("etc/systemd/logind.conf", "RemoveIPC=yes");
    assertThat(
            with("usr/lib/systemd/logind.conf.d/50-mosey.conf", "[Login]\nRemoveIPC = no\n")
                .removesIpcAtLogout())
        .isFalse();
    assertThat(with("etc/systemd/logind.conf.d/10-site.conf", "RemoveIPC=on").removesIpcAtLogout())
        .isFalse();
    assertThat(with("etc/systemd/logind.conf.d/50-mosey.conf", "").removesIpcAtLogout()).isTrue();
  }

  @Test
  void reportsNeedrestartOnlyForServiceWithoutOverride() throws IOException {
    assertThat(with("usr/sbin/needrestart", "").restartsAfterUpdates()).isFalse();
    with("proc/self/cgroup", "0::/system.slice/mosd.service/daemon");
    assertThat(with("etc/needrestart/conf.d/a.conf", "# mosd").restartsAfterUpdates()).isTrue();
    assertThat(
            with("etc/needrestart/conf.d/b.conf", "$nrconf{override_rc}{qr(^mosd)} = 0;")
                .restartsAfterUpdates())
        .isFalse();
  }

  @Test
  void reportsNodeThatEndsWithItsSession() throws IOException {
    with("run/systemd/seats/seat0", "");
    assertThat(with("proc/self/cgroup", "0::/user.slice/session-3.scope").stopsAtLogout())
        .isFalse();
    assertThat(with("etc/systemd/logind.conf", "KillUserProcesses=yes").stopsAtLogout()).isTrue();
    assertThat(
            with("proc/self/cgroup", "0::/user.slice/user@1000.service/mosd.service")
                .stopsAtLogout())
        .isTrue();
    assertThat(with("var/lib/systemd/linger/ann", "").stopsAtLogout()).isFalse();
  }
}
