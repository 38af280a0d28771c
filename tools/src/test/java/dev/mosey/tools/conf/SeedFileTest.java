package dev.mosey.tools.conf;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.option.Failure;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.List;
import org.junit.jupiter.api.Test;

class SeedFileTest {
  private static SeedFile read(String text) {
    SeedFile file =
        new SeedFile(
            "map",
            17_355,
            host -> {
              if (host.equals("mos1")) {
                return InetAddress.getByAddress(new byte[] {10, 1, 2, (byte) 254});
              }
              if (host.startsWith("mos")) {
                throw new UnknownHostException(host);
              }
              return InetAddress.getByName(host);
            });
    file.read(text.lines().toList());
    return file;
  }

  private static List<String> errors(String text) {
    return read(text).errors().stream().map(Failure::getMessage).toList();
  }

  @Test
  void parsesMosixMap() {
    SeedFile map =
        read(
            """
            # our cluster
            10.0.0.5 2
            mos1 3 p      # consecutive, over the end of the last number
            other.site.org 1 o
            10.0.0.5 1
            """);
    assertThat(map.errors()).isEmpty();
    assertThat(map.seeds())
        .containsExactly(
            "10.0.0.5:17355",
            "10.0.0.6:17355",
            "10.1.2.254:17355",
            "10.1.2.255:17355",
            "10.1.3.0:17355",
            "other.site.org:17355");
    assertThat(map.notes()).hasSize(2);
    assertThat(map.notes().getFirst()).startsWith("map:3: ignoring flag p ");
    assertThat(map.notes().getLast()).startsWith("map:4: ignoring flag o ");
  }

  @Test
  void parsesLegacyMapWithNodeNumbers() {
    SeedFile map = read("1 10.0.0.1 2\n3 10.0.0.9 ALIAS\n4 10.0.0.4 1\n");
    assertThat(map.errors()).isEmpty();
    assertThat(map.seeds()).containsExactly("10.0.0.1:17355", "10.0.0.2:17355", "10.0.0.4:17355");
    assertThat(map.notes())
        .singleElement()
        .asString()
        .startsWith("map:2: ignoring alias 10.0.0.9:");
  }

  @Test
  void parsesOneSeedPerLine() {
    assertThat(read("a:1\nb\n\n[::1]:2 # here\n").seeds())
        .containsExactly("a:1", "b:17355", "[::1]:2");
  }

  @Test
  void reportsAllErrorsWithLineNumbers() {
    assertThat(
            errors(
                """
                10.0.0.5 0
                mos7 4
                10.0.0.5 2 x
                255.255.255.254 3
                10.0.0.5 two
                a b c d
                a:99999
                10.0.0.5 5000
                """))
        .hasSize(8)
        .element(0)
        .isEqualTo("map:1: invalid host count 0: expected 1 to 1000");
    assertThat(errors("mos7 4"))
        .containsExactly("map:1: cannot resolve 'mos7', the first of a range of 4 hosts");
    assertThat(errors("10.0.0.5 2 x"))
        .containsExactly("map:1: invalid MOSIX map flags 'x': expected o, p or both");
    assertThat(errors("255.255.255.254 3"))
        .containsExactly(
            "map:1: a range of 3 hosts from 255.255.255.254 runs past the last IP address");
    assertThat(errors("# nothing\n")).containsExactly("no seeds found in map");
    assertThat(errors("10.0.0.1 1000\n10.1.0.1 1"))
        .containsExactly("map lists more than 1000 hosts");
  }
}
