# The image of a release, for clusters whose brokers cannot be reached from outside. Its context is the directory that
# make dist writes, so the image holds the same binary as the download:
#
#   docker build -f .github/Dockerfile --build-arg VERSION=v1.2.3 -t keyspread dist
#
# Alpine adds about 8 MB to the binary. In return, the image has the root certificates for TLS, a shell for
# kubectl exec, and the tar that kubectl cp needs to fetch a review.
FROM alpine:3.22
ARG VERSION
ARG TARGETARCH
LABEL org.opencontainers.image.source=https://github.com/keyspread/keyspread \
      org.opencontainers.image.version=$VERSION \
      org.opencontainers.image.licenses=Apache-2.0

# Nothing runs during the build, so one machine can build for every architecture without emulation.
COPY keyspread-$VERSION-linux-$TARGETARCH /usr/local/bin/keyspread
COPY LICENSE /usr/share/licenses/keyspread/

# This is the user nobody. Kubernetes can enforce runAsNonRoot only for a number.
USER 65534:65534
WORKDIR /tmp
ENTRYPOINT ["keyspread"]
