package dev.mosey.node.gateway.auth;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.mosey.node.gateway.http.HttpServer;
import dev.mosey.node.route.ApiException;
import dev.mosey.policy.right.Principal;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class AuthenticatorTest {
  private final Authenticator authenticator =
      new Authenticator(
          token ->
              token.equals("s3cret") ? Optional.of(Principal.withClusterKey("")) : Optional.empty(),
          false,
          Set.of("127.0.0.1", "localhost", "::1"),
          HttpServer::isAnonymousPath);

  private int statusOf(
      String method, String path, String authorization, String host, String origin) {
    ApiException e =
        catchThrowableOfType(
            ApiException.class,
            () -> authenticator.authenticate(method, path, authorization, host, origin));
    return e == null ? 200 : e.problem().status();
  }

  @Test
  void healthEndpointsNeedNoToken() {
    for (String path :
        new String[] {"/ready", "/alive", "/health", "/metrics", "/cluster/members"}) {
      assertThat(statusOf("GET", path, null, "127.0.0.1:7626", null)).as(path).isEqualTo(200);
    }
  }

  @Test
  void otherEndpointsRequireClusterToken() {
    assertThat(statusOf("GET", "/mosey/v1/jobs", null, null, null)).isEqualTo(401);
    assertThat(statusOf("GET", "/mosey/v1/jobs", "Bearer wrong", null, null)).isEqualTo(401);
    assertThat(statusOf("GET", "/mosey/v1/jobs", "Basic s3cret", null, null)).isEqualTo(401);
    assertThat(statusOf("PUT", "/cluster/members", null, null, null)).isEqualTo(401);
    assertThatCode(() ->
            authenticator.authenticate(
                "GET", "/mosey/v1/jobs", "Bearer s3cret", "[::1]:7626", null))
        .doesNotThrowAnyException();
  }

  @Test
  void rejectsForeignHostOrOriginDespiteValidToken() {
    assertThat(statusOf("GET", "/mosey/v1/jobs", "Bearer s3cret", "evil.example:7626", null))
        .isEqualTo(403);
    assertThat(
            statusOf("GET", "/mosey/v1/jobs", "Bearer s3cret", "localhost", "https://evil.example"))
        .isEqualTo(403);
    assertThat(statusOf("GET", "/ready", null, "evil.example", null)).isEqualTo(403);
  }

  @Test
  void acceptsOwnHostNameAndAnyAddressButOnlyFromTheSameOrigin() throws IOException {
    String name = Files.readString(Path.of("/proc/sys/kernel/hostname")).strip();
    for (String host : List.of(name + ":7626", "LOCALHOST.", "192.0.2.7:7626", "[fd00::5]:7626")) {
      assertThat(statusOf("GET", "/metrics", null, host, "https://" + host))
          .as(host)
          .isEqualTo(200);
      assertThat(statusOf("GET", "/metrics", null, host, "https://192.0.2.8:7626")).isEqualTo(403);
    }
    for (String host : List.of(name + ".evil.example", "192.0.2.7.evil.example")) {
      assertThat(statusOf("GET", "/metrics", null, host, "http://" + host)).isEqualTo(403);
    }
  }

  @Test
  void derivesMachineNamesFromLocalFiles(@TempDir Path root) throws IOException {
    Files.writeString(
        Files.createDirectories(root.resolve("proc/sys/kernel")).resolve("hostname"), "PC1\n");
    Path etc = Files.createDirectory(root.resolve("etc"));
    Files.writeString(etc.resolve("resolv.conf"), "\nsearch lab.example.\n");
    Files.writeString(etc.resolve("hosts"), "127.0.1.1\tpc1 queue # old\n127.0.0.1 ads.example\n");
    MachineNames names = new MachineNames(root);
    assertThat(List.of("pc1", "pc1.local", "pc1.lab.example", "queue")).allMatch(names::contains);
    assertThat(List.of("", "old", "ads.example", "pc1.example")).noneMatch(names::contains);
  }
}
