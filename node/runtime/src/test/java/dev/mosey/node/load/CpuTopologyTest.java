package dev.mosey.node.load;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.policy.load.SpeedCurve;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class CpuTopologyTest {
  @TempDir Path sys;

  private void write(String path, String text) throws IOException {
    Path file = sys.resolve("devices").resolve(path);
    Files.createDirectories(file.getParent());
    Files.writeString(file, text + "\n");
  }

  private void setSiblings(int cpu, String list) throws IOException {
    write("system/cpu/cpu" + cpu + "/topology/thread_siblings_list", list);
  }

  @Test
  void countsPerformanceAndEfficiencyCores() throws IOException {
    write("system/cpu/online", "0-31");
    write("cpu_atom/cpus", "16-31");
    for (int cpu = 0; cpu < 32; cpu++) {
      setSiblings(cpu, cpu < 16 ? (cpu & ~1) + "-" + (cpu | 1) : Integer.toString(cpu));
    }
    assertThat(CpuTopology.speedCurve(sys)).isEqualTo(new SpeedCurve(32, 8, 19.6));
  }

  @Test
  void countsSiblingsWithDistantNumbers() throws IOException {
    write("system/cpu/online", "0-3");
    for (int cpu = 0; cpu < 4; cpu++) {
      setSiblings(cpu, cpu % 2 + "," + (cpu % 2 + 2));
    }
    assertThat(CpuTopology.speedCurve(sys)).isEqualTo(new SpeedCurve(4, 2, 2.5));
  }

  @Test
  void isFlatWithoutTopologyOrWithOnlyEfficiencyCores() throws IOException {
    assertThat(CpuTopology.speedCurve(sys).isFlat()).isTrue();
    write("system/cpu/online", "0-3");
    assertThat(CpuTopology.speedCurve(sys).isFlat()).isTrue();
    write("cpu_atom/cpus", "0-3");
    assertThat(CpuTopology.speedCurve(sys).isFlat()).isTrue();
  }
}
