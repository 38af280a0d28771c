package dev.mosey.node.host.workload;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class DeviceVariablesTest {
  @Test
  void exposesOnlyAllocatedDevices() {
    assertThat(DeviceVariables.of(Map.of())).isEmpty();
    assertThat(DeviceVariables.of(Map.of("gpu", List.of("cuda:GPU-1", "cuda:GPU-2"))))
        .containsEntry("CUDA_VISIBLE_DEVICES", "GPU-1,GPU-2")
        .containsEntry("MOSEY_GPU", "GPU-1,GPU-2")
        .doesNotContainKey("ROCR_VISIBLE_DEVICES");
    assertThat(DeviceVariables.of(Map.of("gpu", List.of("rocr:GPU-7"))))
        .isEqualTo(Map.of("ROCR_VISIBLE_DEVICES", "GPU-7", "MOSEY_GPU", "GPU-7"));
    assertThat(DeviceVariables.of(Map.of("gpu", List.of("1"))))
        .containsEntry("CUDA_VISIBLE_DEVICES", "1")
        .containsEntry("CUDA_DEVICE_ORDER", "PCI_BUS_ID");
    assertThat(DeviceVariables.of(Map.of("fpga", List.of("/dev/fpga0", "/dev/fpga1"))))
        .isEqualTo(Map.of("MOSEY_FPGA", "/dev/fpga0,/dev/fpga1"));
  }

  @Test
  void assignedGpuReplacesInheritedFilters() {
    Map<String, String> inherited =
        Map.of("HIP_VISIBLE_DEVICES", "1", "CUDA_VISIBLE_DEVICES", "1", "GPU_DEVICE_ORDINAL", "1");
    Map<String, String> environment = new HashMap<>(inherited);
    DeviceVariables.addTo(environment, Map.of());
    assertThat(environment).isEqualTo(inherited);
    DeviceVariables.addTo(environment, Map.of("gpu", List.of("rocr:0")));
    assertThat(environment).isEqualTo(Map.of("ROCR_VISIBLE_DEVICES", "0", "MOSEY_GPU", "0"));
  }
}
