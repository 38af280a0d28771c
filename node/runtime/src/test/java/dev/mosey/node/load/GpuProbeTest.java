package dev.mosey.node.load;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.mosey.node.host.workload.HostSettings;
import dev.mosey.policy.host.GpuReading;
import dev.mosey.policy.host.HostInput;
import dev.mosey.testkit.Programs;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class GpuProbeTest {
  private static final String FIRST_UUID = "GPU-9221d5d1-b60b-a624-bf14-0a1819cfda3b";
  private static final String SECOND_UUID = "GPU-11111111-b60b-a624-bf14-0a1819cfda3b";

  @TempDir Path root;

  private void write(String file, String... lines) throws IOException {
    Path path = root.resolve(file);
    Files.createDirectories(path.getParent());
    Files.write(path, List.of(lines));
  }

  private void addNvidiaGpu(String bus, int minor, String uuid, String... extraLines)
      throws IOException {
    String information =
        "Model: \t\t NVIDIA H100 80GB HBM3\nIRQ:   \t\t 10\nGPU UUID: \t "
            + uuid
            + "\nBus Location: \t "
            + bus
            + "\nDevice Minor: \t "
            + minor
            + "\n"
            + String.join("\n", extraLines);
    write("proc/driver/nvidia/gpus/" + bus + "/information", information);
    write("dev/nvidia" + minor);
  }

  private void addAmdNode(int node, String id, String uniqueId, long bytes) throws IOException {
    String nodePath = "sys/class/kfd/kfd/topology/nodes/" + node;
    write("dev/kfd");
    write(nodePath + "/gpu_id", id);
    write(nodePath + "/name", "aldebaran");
    write(nodePath + "/properties", "simd_count 416", "unique_id " + uniqueId);
    write(nodePath + "/mem_banks/0/properties", "heap_type 1", "size_in_bytes " + bytes);
    write(nodePath + "/mem_banks/1/properties", "heap_type 4", "size_in_bytes 65536");
  }

  @Test
  void findsNothingWithoutGpus() {
    assertThat(GpuProbe.of(root).names()).isEmpty();
    assertThat(GpuProbe.of(root).labels()).isEmpty();
  }

  @Test
  void identifiesNvidiaGpusByUuid() throws IOException {
    addNvidiaGpu("0000:62:00.0", 0, SECOND_UUID);
    addNvidiaGpu("0000:1b:00.0", 1, FIRST_UUID, "GPU Excluded:\t No");
    addNvidiaGpu("0000:9a:00.0", 2, FIRST_UUID, "GPU Excluded:\t Yes");
    GpuProbe probe = GpuProbe.of(root);
    assertThat(probe.names()).containsExactly("cuda:" + FIRST_UUID, "cuda:" + SECOND_UUID);
    assertThat(probe.labels()).containsExactlyInAnyOrder("NVIDIA-H100-80GB-HBM3", "gpu-80gb");
  }

  @Test
  void fallsBackToIndexesWhenUuidIsUnknown() throws IOException {
    addNvidiaGpu("0000:62:00.0", 0, "GPU-????????-????-????-????-????????????");
    addNvidiaGpu("0000:1b:00.0", 1, FIRST_UUID);
    assertThat(GpuProbe.of(root).names()).containsExactly("cuda:0", "cuda:1");
  }

  @Test
  void skipsGpusWithoutDeviceFile() throws IOException {
    addNvidiaGpu("0000:1b:00.0", 0, FIRST_UUID);
    addNvidiaGpu("0000:62:00.0", 1, SECOND_UUID);
    Files.delete(root.resolve("dev/nvidia0"));
    assertThat(GpuProbe.of(root).names()).containsExactly("cuda:" + SECOND_UUID);
  }

  @Test
  void findsAmdGpusAndSkipsCpuNode() throws IOException {
    addAmdNode(0, "0", "0", 0);
    addAmdNode(10, "51764", "18446744073709551615", 68_702_699_520L);
    addAmdNode(2, "4711", "3735928559", 68_702_699_520L);
    GpuProbe probe = GpuProbe.of(root);
    assertThat(probe.names())
        .containsExactly("rocr:GPU-00000000deadbeef", "rocr:GPU-ffffffffffffffff");
    assertThat(probe.labels()).containsExactlyInAnyOrder("aldebaran", "gpu-64gb");
    addNvidiaGpu("0000:1b:00.0", 0, FIRST_UUID);
    assertThat(GpuProbe.of(root).names()).containsExactly("cuda:" + FIRST_UUID);
  }

  @Test
  void derivesTypesFromModelNames() {
    assertThat(GpuProbe.typesOf("NVIDIA-A100-SXM4-80GB"))
        .containsExactly("a100", "nvidia-a100-sxm4-80gb");
    assertThat(GpuProbe.typesOf("NVIDIA-GeForce-RTX-2080-Ti"))
        .contains("2080ti", "rtx2080ti")
        .doesNotContain("2080");
    assertThat(GpuProbe.typesOf("NVIDIA-RTX-A6000")).contains("a6000");
  }

  @Test
  void findsNvidiaGpuBeforeDeviceFileExistsExceptInContainer() throws IOException {
    addNvidiaGpu("0000:1b:00.0", 0, FIRST_UUID);
    Files.delete(root.resolve("dev/nvidia0"));
    write("proc/self/mountinfo", "2 1 0:1 / /dev rw - devtmpfs udev rw");
    assertThat(GpuProbe.of(root).names()).containsExactly("cuda:" + FIRST_UUID);
    assertThat(GpuProbe.problems(root)).hasSize(1);
    write(
        "proc/self/mountinfo",
        "2 1 0:1 / /dev rw - devtmpfs udev rw",
        "3 2 0:1 / /dev rw - tmpfs tmpfs rw");
    assertThat(GpuProbe.of(root).names()).isEmpty();
    assertThat(GpuProbe.problems(root)).isEmpty();
  }

  @Test
  void loadsNvidiaDriverOnHeadlessMachine() throws IOException {
    addNvidiaGpu("0000:1b:00.0", 0, FIRST_UUID);
    Files.move(root.resolve("proc/driver"), root.resolve("driver"));
    write("proc/self/mountinfo", "2 1 0:1 / /dev rw - devtmpfs udev rw");
    write("sys/bus/pci/devices/0000:1b:00.0/vendor", "0x10de");
    write("sys/bus/pci/devices/0000:1b:00.0/class", "0x030200");
    assertThat(GpuProbe.problems(root)).hasSize(1);
    addTool("nvidia-smi", "mv driver proc");
    addTool("nvidia-modprobe", "touch dev/nvidia-uvm");
    assertThat(GpuProbe.of(root).names()).containsExactly("cuda:" + FIRST_UUID);
    assertThat(GpuProbe.problems(root)).isEmpty();
  }

  private void addTool(String name, String command) throws IOException {
    Programs.writeScript(root.resolve("usr/bin/" + name), "cd " + root + " && " + command);
  }

  @Test
  void skipsIntegratedAmdGpuButCountsItsIndex() throws IOException {
    addAmdNode(1, "11", "0", 1L << 29);
    write("sys/class/kfd/kfd/topology/nodes/1/properties", "drm_render_minor 128");
    write("sys/class/drm/renderD128/device/hwmon/hwmon3/in1_label", "vddnb");
    assertThat(GpuProbe.of(root).names()).isEmpty();
    addAmdNode(2, "12", "0", 1L << 34);
    assertThat(GpuProbe.of(root).names()).containsExactly("rocr:1");
  }

  @Test
  void reportsModelOfNewerAmdGpus() throws IOException {
    addAmdNode(1, "11", "0", 24L << 30);
    String node = "sys/class/kfd/kfd/topology/nodes/1/";
    write(node + "name", "ip discovery");
    write(node + "properties", "drm_render_minor 128", "gfx_target_version 110000");
    assertThat(GpuProbe.of(root).labels()).containsExactlyInAnyOrder("gfx1100", "gpu-24gb");
    write("sys/class/drm/renderD128/device/device", "0x744c");
    write("sys/class/drm/renderD128/device/revision", "0xc8");
    write("usr/share/libdrm/amdgpu.ids", "744C,\tCC,\tOther", "744C,\tC8,\tAMD Radeon RX 7900 XTX");
    assertThat(GpuProbe.of(root).labels()).contains("AMD-Radeon-RX-7900-XTX");
    assertThat(GpuProbe.of(root).types().get("rocr:0")).contains("rx7900xtx", "gfx1100");
  }

  private Path writeTool(String script) throws IOException {
    return Programs.writeScript(root.resolve("usr/lib/wsl/lib/nvidia-smi"), script);
  }

  private GpuMonitor monitor(String... devices) {
    return new GpuMonitor(
        root, List.of(devices), new HostSettings.Gpus(Duration.ofSeconds(1), 0.5, false));
  }

  @Test
  void findsGpusOfWsl() throws IOException {
    write("dev/dxg");
    writeTool("echo " + FIRST_UUID + ", 24564, NVIDIA GeForce RTX 4090");
    assertThat(GpuProbe.of(root).types().get("cuda:" + FIRST_UUID)).contains("rtx4090");
  }

  @Test
  void measuresDespiteMissingValuesAndFaultyGpu() throws IOException {
    writeTool(
        """
        case $1 in
        --query-gpu*) printf '%s\\n' 'GPU-a1, 0, [N/A], 900, 1000' 'Unable to open GPU 1' \\
          'GPU-b1, 2, 7, [Not Supported], [N/A]'; exit 15;;
        *) printf 'GPU-%s\\n' 'a1, 1, 300' "a1, $PPID, 500" 'a1, 99999999, 100' 'b1, 1, [N/A]';;
        esac
        """);
    GpuMonitor monitor = monitor("cuda:GPU-a", "1", "2");
    assertThat(monitor.sample().orElseThrow().readings())
        .isEqualTo(
            Map.of(
                "cuda:GPU-a",
                new GpuReading(0, null, 900L, 1000L, 300, 500),
                "2",
                new GpuReading(2, 7L, null, null, 0, 0)));
    writeTool("exit 2");
    for (int i = 0; i < 3; i++) {
      assertThat(monitor.sample()).isEmpty();
    }
    assertThat(monitor.sample()).contains(new HostInput.GpusSampled(Map.of(), Map.of(), 0.5));
    assertThat(monitor("0").sample()).as("the host waits for a first result").isPresent();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "echo Version mismatch; exit 18 | GPU-a GPU-b MIG-c | Version mismatch",
        "echo GPU-b, 1, 0, 0, 9; echo No handle >&2; exit 15 | GPU-a | No handle",
        "echo GPU-b, 0, 0, 0, 9 | GPU-a | nvidia-smi does not list it",
        "echo GPU-a, 0, 0, 0, 9; echo GPU-b, 1, [GPU is lost], 0, 9 | GPU-b | GPU is lost",
        "exit 9 | GPU-a GPU-b MIG-c | nvidia-smi exited with 9"
      })
  void reportsFaultUntilGpuRecovers(String script, String devices, String error)
      throws IOException {
    writeTool(script);
    GpuMonitor monitor = monitor("GPU-a", "GPU-b", "MIG-c");
    assertThat(monitor.sample().orElseThrow().faults())
        .containsOnlyKeys(devices.split(" "))
        .containsValue(error);
    writeTool("echo GPU-a, 0, 0, 0, 9; echo GPU-b, 1, 0, 0, 9");
    assertThat(monitor.sample().orElseThrow().faults()).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {"kill -SEGV $$", "echo GPU-a, 0, [Unknown Error], 0, 9"})
  void workingGpuIsNotWithheldBecauseOfItsTool(String script) throws IOException {
    writeTool(script);
    assertThat(monitor("GPU-a").sample().orElseThrow().faults()).isEmpty();
  }

  @Test
  void idleLaptopLetsItsGpuSleep() throws IOException {
    Path calls = root.resolve("calls");
    writeTool("case $1 in --query-gpu*) printf x >>" + calls + "; echo GPU-a, 0, 90, 8, 9;; esac");
    write("sys/class/power_supply/BAT0/type", "Battery");
    String status = "sys/bus/pci/drivers/nvidia/0000:01:00.0/power/runtime_status";
    write(status, "active");
    GpuMonitor monitor = monitor("GPU-a");
    monitor.sample();
    assertThat(monitor.sample()).isEmpty();

    write(status, "suspended");
    assertThat(monitor.sample().orElseThrow().readings())
        .containsEntry("GPU-a", new GpuReading(0, 0L, 0L, 9L, 0, 0));
    assertThat(calls).hasContent("x");

    monitor.setHasTasks(true);
    monitor.sample();
    monitor.setHasTasks(false);
    monitor.sample();
    monitor.sample();
    assertThat(calls).hasContent("xxx");
  }

  @Test
  void abandonsHangingTool() throws IOException {
    NvidiaSmi tool = new NvidiaSmi(writeTool("exec sleep 600"), Duration.ofMillis(100));
    assertThatThrownBy(tool::list).hasCauseInstanceOf(TimeoutException.class);
  }

  @Test
  void measuresAmdGpu() throws IOException {
    addAmdNode(1, "5", "0", 1L << 30);
    write("sys/class/kfd/kfd/topology/nodes/1/properties", "drm_render_minor 128");
    write("sys/class/drm/renderD128/device/gpu_busy_percent", "12");
    write("sys/class/drm/renderD128/device/mem_info_vram_used", "3145728");
    assertThat(monitor("rocr:0").sample().orElseThrow().readings())
        .containsEntry("rocr:0", new GpuReading(0, 12L, 3L, null, 0, 0));
  }

  @Test
  void offersMigInstancesInPlaceOfTheirCard() throws IOException {
    addNvidiaGpu("0000:01:00.0", 0, FIRST_UUID);
    addNvidiaGpu("0000:02:00.0", 1, SECOND_UUID);
    addNvidiaGpu("0000:03:00.0", 2, SECOND_UUID + "0");
    write("proc/driver/nvidia/capabilities/gpu0/mig/gi1/access");
    writeTool(
        """
        [ "$1" = -L ] || { echo %1$s, Enabled; echo %2$s, [N/A]; echo %2$s0, Enabled; exit; }
        echo 'GPU 0: NVIDIA H100 (UUID: %1$s)'
        echo '  MIG 3g.40gb     Device  0: (UUID: MIG-a)'
        echo '  MIG 1g.10gb+me  Device  1: (UUID: MIG-b)'
        echo 'GPU 1: NVIDIA H100 (UUID: %2$s)'
        """
            .formatted(FIRST_UUID, SECOND_UUID));
    GpuProbe probe = GpuProbe.of(root);
    assertThat(probe.names()).containsExactly("cuda:MIG-a", "cuda:MIG-b", "cuda:" + SECOND_UUID);
    assertThat(probe.types().get("cuda:MIG-a")).contains("3g.40gb");
    assertThat(monitor("cuda:MIG-a").inventory().hasReliableIndices()).isFalse();
  }
}
