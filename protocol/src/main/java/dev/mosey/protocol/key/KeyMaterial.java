package dev.mosey.protocol.key;

import dev.mosey.protocol.id.Sha256;
import java.io.ByteArrayInputStream;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.PrivateKey;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.Arrays;
import java.util.Base64;
import java.util.HexFormat;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The cluster key, whose possession grants membership. Nodes authenticate each other over TLS with
 * the same certificate, and tools present the token. Keys are ordered by creation time.
 *
 * @param privateKey an elliptic-curve key in PKCS#8 format
 * @param certificate a self-signed X.509 certificate in DER format
 * @param token the bearer token for HTTP requests
 */
public record KeyMaterial(byte[] privateKey, byte[] certificate, String token)
    implements Comparable<KeyMaterial> {
  private static final String KEY_LABEL = "PRIVATE KEY";
  private static final String CERTIFICATE_LABEL = "CERTIFICATE";
  private static final int PEM_LINE_LENGTH = 64;

  /** Returns the private key and the certificate in standard PEM format. */
  public String pem() {
    return encodePemBlock(KEY_LABEL, privateKey) + encodePemBlock(CERTIFICATE_LABEL, certificate);
  }

  /**
   * Parses and validates the output of {@link #pem}.
   *
   * @throws IllegalArgumentException with a user-facing message
   */
  public static KeyMaterial fromPem(String pem, String token) {
    KeyMaterial material =
        new KeyMaterial(
            decodePemBlock(KEY_LABEL, pem), decodePemBlock(CERTIFICATE_LABEL, pem), token.strip());
    material.signer();
    material.x509();
    if (material.token.isEmpty()) {
      throw new IllegalArgumentException("the token is empty");
    }
    return material;
  }

  /**
   * Parses the private key.
   *
   * @throws IllegalArgumentException with a user-facing message
   */
  public PrivateKey signer() {
    try {
      return KeyFactory.getInstance("EC").generatePrivate(new PKCS8EncodedKeySpec(privateKey));
    } catch (GeneralSecurityException e) {
      throw new IllegalArgumentException("the private key is corrupt", e);
    }
  }

  /**
   * Parses the certificate.
   *
   * @throws IllegalArgumentException with a user-facing message
   */
  public X509Certificate x509() {
    try {
      return (X509Certificate)
          CertificateFactory.getInstance("X.509")
              .generateCertificate(new ByteArrayInputStream(certificate));
    } catch (GeneralSecurityException e) {
      throw new IllegalArgumentException("the certificate is corrupt", e);
    }
  }

  /**
   * Returns the first 16 hex digits of the certificate's SHA-256, with which users compare keys.
   */
  public String fingerprint() {
    return HexFormat.of().formatHex(sha256(certificate), 0, 8);
  }

  /** Returns the certificate's full SHA-256 in hex, with which clients authenticate nodes. */
  public String certificateDigest() {
    return HexFormat.of().formatHex(sha256(certificate));
  }

  /** Returns the creation time and the fingerprint, so that ids sort from oldest to newest. */
  public String id() {
    return x509().getNotBefore().toInstant() + " " + fingerprint();
  }

  @Override
  public int compareTo(KeyMaterial other) {
    return id().compareTo(other.id());
  }

  static byte[] sha256(byte[] bytes) {
    return Sha256.newDigest().digest(bytes);
  }

  private static String encodePemBlock(String label, byte[] bytes) {
    String body =
        Base64.getMimeEncoder(PEM_LINE_LENGTH, "\n".getBytes(StandardCharsets.US_ASCII))
            .encodeToString(bytes);
    return "-----BEGIN " + label + "-----\n" + body + "\n-----END " + label + "-----\n";
  }

  private static byte[] decodePemBlock(String label, String pem) {
    Matcher block =
        Pattern.compile(
                "-----BEGIN " + label + "-----(.*?)-----END " + label + "-----", Pattern.DOTALL)
            .matcher(pem);
    if (!block.find()) {
      throw new IllegalArgumentException(
          "the PEM file contains no " + label.toLowerCase(java.util.Locale.ROOT));
    }
    return Base64.getMimeDecoder().decode(block.group(1));
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof KeyMaterial that
        && Arrays.equals(privateKey, that.privateKey)
        && Arrays.equals(certificate, that.certificate)
        && token.equals(that.token);
  }

  @Override
  public int hashCode() {
    return Arrays.hashCode(certificate);
  }

  /** Identifies the key without revealing it. */
  @Override
  public String toString() {
    return "key " + fingerprint();
  }
}
