package dev.mosey.tools.submit;

import static org.assertj.core.api.Assertions.assertThat;

import dev.mosey.protocol.image.DirectoryImage;
import dev.mosey.tools.CliRunner;
import dev.mosey.tools.CliRunner.CliResult;
import dev.mosey.tools.FakeNode;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the input files that {@code mosq submit --in} uploads, and upload errors. */
class SubmitInputsTest {
  @TempDir Path directory;
  private final FakeNode node = new FakeNode();
  private CliRunner cli;

  @BeforeEach
  void setUp() throws IOException {
    cli = new CliRunner(Files.createDirectory(directory.resolve("here"))).withNode(node);
    Files.createDirectories(directory.resolve("here/data/deep"));
    Files.writeString(directory.resolve("here/data/deep/a"), "one");
    Files.writeString(directory.resolve("there"), "two");
    Files.createSymbolicLink(directory.resolve("here/link"), Path.of("../there"));
    node.on("POST /jobs", 201, "{\"id\":\"alpha.19\"}");
  }

  @AfterEach
  void stop() {
    node.close();
  }

  private static String sha256(byte[] bytes) {
    try {
      return HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(bytes));
    } catch (NoSuchAlgorithmException e) {
      throw new AssertionError(e);
    }
  }

  private CliResult submit() {
    return cli.runArgs(
        List.of(
            "mosq",
            "submit",
            "--export=none",
            "--in",
            "data/deep/",
            "--in",
            "link",
            "--in",
            directory.resolve("there").toString(),
            "--out",
            "*.csv",
            "--out",
            "plots",
            "--notify",
            "echo ended",
            "true"));
  }

  @Test
  void uploadsInputsOnceUnderRelativePathOrBaseName() throws IOException {
    Path workingDirectory = directory.resolve("here");
    byte[] image;
    try (InputStream imageStream =
        DirectoryImage.packWithTimes(
            Map.of(
                "data/deep", workingDirectory.resolve("data/deep"),
                "link", directory.resolve("there"),
                "there", directory.resolve("there")),
            DirectoryImage.Bounds.ANY)) {
      image = imageStream.readAllBytes();
    }
    String hash = sha256(image);
    node.on("PUT /blobs", 201, "{\"sha256\":\"" + hash + "\",\"bytes\":" + image.length + "}");
    assertThat(submit()).isEqualTo(new CliResult(0, "alpha.19\n", ""));
    assertThat(node.requestLines())
        .containsExactly("HEAD /blobs/" + hash, "PUT /blobs", "POST /jobs");
    assertThat(node.requests().get(1).body()).isEqualTo(new String(image, StandardCharsets.UTF_8));
    assertThat(node.requests().getLast().body())
        .endsWith(
            ",\"in\":{\"sha256\":\""
                + hash
                + "\",\"bytes\":"
                + image.length
                + "},\"out\":[\"*.csv\",\"plots\"],\"notify\":\"echo ended\"}");
    Path destination = Files.createDirectory(directory.resolve("to"));
    DirectoryImage.unpack(new ByteArrayInputStream(image), destination, DirectoryImage.Bounds.ANY);
    assertThat(destination.resolve("data/deep/a")).hasContent("one");
    assertThat(destination.resolve("link")).hasContent("two").isRegularFile();

    node.on("HEAD /blobs/" + hash, "");
    submit();
    assertThat(node.requestLines()).endsWith("HEAD /blobs/" + hash, "POST /jobs");
  }

  @Test
  void printsUploadErrorFromNode() {
    node.on("PUT /blobs", 507, "{\"title\":\"the blob store is full\",\"hint\":\"make room\"}");
    assertThat(submit())
        .isEqualTo(new CliResult(1, "", "mosq: the blob store is full\nhint: make room\n"));
  }
}
