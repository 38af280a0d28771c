package dev.mosey.node.host.workload;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class GpuNumberingTest {
  private static final List<GpuInventory.Device> GPUS =
      List.of(
          new GpuInventory.Device(0, "GPU-a1", "n2"),
          new GpuInventory.Device(1, "GPU-b1", "n0"),
          new GpuInventory.Device(2, "GPU-b2", "n1"));

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          # assigned    | namespace | reliable | CUDA   | Slurm | hidden
          cuda:GPU-b1   | true      | false    | 0      | 1     | n2,n1
          GPU-b2,GPU-a  | true      | true     | 1,0    | 2,0   | n0
          2             | true      | true     | 0      | 2     | n2,n0
          cuda:GPU-b1   | false     | true     | 1      | 1     |
          cuda:GPU-b1   | false     | false    | GPU-b1 | 1     |
          GPU-b         | true      | true     | GPU-b  | -     |
          cuda:MIG-a    | true      | false    | MIG-a  | -     |
          rocr:GPU-b1   | true      | true     |        | 1     |
          """)
  void usesOnlyIndicesThatNameTheAssignedGpus(
      String assigned,
      boolean hasNamespace,
      boolean isReliable,
      String cuda,
      String slurm,
      String hidden) {
    Map<String, String> environment = new HashMap<>(Map.of("SLURM_JOB_GPUS", "-"));
    DeviceVariables.addTo(environment, Map.of("gpu", List.of(assigned.split(","))));
    GpuNumbering.apply(environment, new GpuInventory(GPUS, isReliable), hasNamespace);
    assertThat(
            Stream.of("CUDA_VISIBLE_DEVICES", "SLURM_JOB_GPUS", "MOSEY_GPU_HIDDEN")
                .map(environment::get))
        .containsExactly(cuda, slurm, hidden);
  }
}
