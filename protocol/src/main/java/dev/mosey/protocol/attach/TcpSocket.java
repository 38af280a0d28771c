package dev.mosey.protocol.attach;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;

/**
 * A TCP socket of this network namespace, as {@code /proc/net} lists it.
 *
 * @param inode 0 if no process has the socket open
 */
public record TcpSocket(
    InetSocketAddress local, InetSocketAddress remote, boolean listens, long uid, long inode) {
  /** The kernel's tables. */
  public static final List<Path> TABLES =
      List.of(Path.of("/proc/net/tcp"), Path.of("/proc/net/tcp6"));

  /** Reads those of the tables that exist. */
  public static List<TcpSocket> read(List<Path> tables) throws IOException {
    List<TcpSocket> sockets = new ArrayList<>();
    for (Path table : tables) {
      for (String line : Files.exists(table) ? Files.readAllLines(table) : List.<String>of()) {
        String[] fields = line.strip().split(" +");
        if (fields[0].endsWith(":")) {
          sockets.add(
              new TcpSocket(
                  address(fields[1]),
                  address(fields[2]),
                  fields[3].equals("0A"),
                  Long.parseLong(fields[7]),
                  Long.parseLong(fields[9])));
        }
      }
    }
    return sockets;
  }

  /** An address is printed as 32-bit words in the machine's byte order. */
  private static InetSocketAddress address(String text) throws IOException {
    int colon = text.indexOf(':');
    ByteBuffer bytes = ByteBuffer.allocate(colon / 2).order(ByteOrder.nativeOrder());
    for (int i = 0; i < colon; i += 8) {
      bytes.putInt(HexFormat.fromHexDigits(text, i, i + 8));
    }
    return new InetSocketAddress(
        InetAddress.getByAddress(bytes.array()),
        HexFormat.fromHexDigits(text.substring(colon + 1)));
  }
}
