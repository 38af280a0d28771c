package dev.mosey.machines;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.NullMarked;

/**
 * Relays Ethernet frames between two interfaces with a delay, because not every kernel has netem.
 */
@NullMarked
public final class DelayedLink implements AutoCloseable {
  /** The virtio header keeps the kernel's offloads of checksums and segmentation intact. */
  private static final String PROGRAM =
      """
      import collections, select, socket, sys, time
      ETH_P_ALL, SOL_PACKET, PACKET_VNET_HDR, SO_RCVBUFFORCE = 3, 263, 15, 33
      def attach(name):
          port = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, 0)
          port.setsockopt(SOL_PACKET, PACKET_VNET_HDR, 1)
          port.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 32 << 20)
          port.bind((name, ETH_P_ALL))
          return port
      delay, ports, queue = float(sys.argv[1]), [*map(attach, sys.argv[2:])], collections.deque()
      with open("/proc/self/timerslack_ns", "w") as slack:
          slack.write("1")
      print("ready", flush=True)
      while True:
          timeout = max(0, queue[0][0] - time.monotonic()) if queue else None
          for port in select.select([sys.stdin, *ports], [], [], timeout)[0]:
              if port is sys.stdin:
                  sys.exit()
              queue.append((time.monotonic() + delay, ports[port is ports[0]], port.recv(70000)))
          while queue and queue[0][0] <= time.monotonic():
              _, port, frame = queue.popleft()
              port.send(frame)
      """;

  private final Process relay;
  private final Runnable reconnect;

  DelayedLink(List<String> prefix, List<String> devices, Duration roundTrip, Runnable reconnect)
      throws IOException {
    List<String> command = new ArrayList<>(prefix);
    command.addAll(
        List.of(
            "nice",
            "-n",
            "-20",
            "python3",
            "-c",
            PROGRAM,
            Double.toString(roundTrip.toNanos() / 2e9)));
    command.addAll(devices);
    this.reconnect = reconnect;
    this.relay = new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT).start();
    if (relay.inputReader().readLine() == null) {
      throw new TestbedException("cannot delay " + devices);
    }
  }

  @Override
  public void close() throws IOException {
    relay.getOutputStream().close();
    relay.onExit().join();
    reconnect.run();
  }
}
