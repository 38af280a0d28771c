<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>dev.mosey</groupId>
    <artifactId>mosey</artifactId>
    <version>0.5.0</version>
    <relativePath>../../pom.xml</relativePath>
  </parent>
  <artifactId>mosey-policy</artifactId>
  <name>Mosey policy</name>
  <description>Pure decision logic: job records, leases, placement and balancing. Uses no Pekko, clock, randomness or I/O.</description>

  <properties>
    <test.parallel>true</test.parallel>
    <annotation.processing>full</annotation.processing>
    <!-- These tests are CPU-bound, so they benefit from the C2 compiler. -->
    <test.compiler>${test.second.compiler}</test.compiler>
  </properties>

  <dependencies>
    <dependency><groupId>dev.mosey</groupId><artifactId>mosey-protocol</artifactId></dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-enforcer-plugin</artifactId>
        <executions>
          <execution>
            <id>layers</id>
            <phase>process-test-classes</phase>
            <goals><goal>enforce</goal></goals>
            <configuration>
              <rules>
                <bannedDependencies>
                  <message>Policy is pure: it sees the JDK and the protocol only.</message>
                  <excludes>
                    <exclude>dev.mosey</exclude>
                    <exclude>org.apache.pekko</exclude>
                    <exclude>org.rocksdb</exclude>
                    <exclude>ch.qos.logback</exclude>
                    <exclude>org.slf4j</exclude>
                  </excludes>
                  <includes>
                    <include>dev.mosey:mosey-protocol</include>
                  </includes>
                </bannedDependencies>
              </rules>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
