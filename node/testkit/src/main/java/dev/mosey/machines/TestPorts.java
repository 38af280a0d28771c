package dev.mosey.machines;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.IntStream;

/**
 * Allocates ports for test servers. The ports are below the ephemeral range and are never handed
 * out twice, because test classes run in parallel and a port must stay free while its server is
 * down.
 */
public final class TestPorts {
  private static final int BLOCKS_MIN = 20_000;
  private static final int BLOCK_SIZE = 100;
  private static final int PORT_MIN = 30_000;

  /** The start of the range that Linux uses for outgoing connections. */
  private static final int EPHEMERAL_PORT_MIN = 32_768;

  private static final Set<Integer> ALLOCATED_PORTS = ConcurrentHashMap.newKeySet();

  private TestPorts() {}

  /** Returns unused ports that no other caller in this JVM will receive. */
  public static List<Integer> allocate(int count) {
    List<Integer> ports = new ArrayList<>();
    while (ports.size() < count) {
      if (ALLOCATED_PORTS.size() >= EPHEMERAL_PORT_MIN - PORT_MIN) {
        throw new AssertionError("no free ports from " + PORT_MIN);
      }
      int port = ThreadLocalRandom.current().nextInt(PORT_MIN, EPHEMERAL_PORT_MIN);
      if (ALLOCATED_PORTS.add(port) && isFree(port)) {
        ports.add(port);
      }
    }
    return ports;
  }

  private static boolean isFree(int port) {
    try (ServerSocket probe = new ServerSocket(port, 1, InetAddress.getLoopbackAddress())) {
      return probe.isBound();
    } catch (BindException e) {
      return false;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /**
   * Consecutive ports for the nodes of one testbed, which keeps them while a node is down.
   *
   * @param claim a socket in the middle of the block, which keeps other testbeds and JVMs out
   */
  record Block(int firstPort, int firstHttpPort, ServerSocket claim) {}

  static Block claimBlock() throws IOException {
    for (int attempt = 0; attempt < 1_000; attempt++) {
      int first =
          ThreadLocalRandom.current().nextInt(BLOCKS_MIN, PORT_MIN) / BLOCK_SIZE * BLOCK_SIZE;
      int middle = first + BLOCK_SIZE / 2;
      try {
        ServerSocket claim = new ServerSocket(middle - 1, 1, InetAddress.getLoopbackAddress());
        if (IntStream.range(first, first + BLOCK_SIZE)
            .allMatch(port -> port == middle - 1 || isFree(port))) {
          return new Block(first, middle, claim);
        }
        claim.close();
      } catch (BindException e) {
        // Another testbed has this block.
      }
    }
    throw new TestbedException("no block of free ports from " + BLOCKS_MIN + " to " + PORT_MIN);
  }
}
